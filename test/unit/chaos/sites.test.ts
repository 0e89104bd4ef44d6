// The check of two sites finds each kind of damage.
import { expect, test } from 'vitest';
import { damageIn } from '../../../chaos/sites/site-trial.ts';
import type { Entry, ShownItem } from '../../../chaos/sites/traffic.ts';

const ENTRY: Entry = { content: '{"name":"x"}', isAcknowledged: true, erasure: 'none', id: '1-0-0' };
const ITEM: ShownItem = { id: '1-0-0', content: { name: 'x' } };

test.each<[string[], Partial<Entry>, ShownItem[], string[]]>([
  [[], {}, [ITEM], ['x']],
  [[], { isAcknowledged: false }, [], []],
  [[], { erasure: 'unknown' }, [], []],
  [['lost'], {}, [], []],
  [['doubled'], {}, [ITEM, ITEM], ['x']],
  [['changed'], {}, [{ ...ITEM, content: { name: 'x', more: 1 } }], ['x']],
  [['phantom'], {}, [ITEM, { id: '2-0-0', content: { name: 'y' } }], ['x']],
  [['unerased'], { erasure: 'done' }, [ITEM], ['x']],
  [['undelivered'], {}, [ITEM], []],
  [['renamed'], {}, [{ ...ITEM, id: '2-0-0' }], ['x']],
])('it finds %j', (kinds, entry, items, consumed) => {
  const damage = damageIn(new Map([['x', { ...ENTRY, ...entry }]]), items, new Set(consumed));
  expect(Object.entries(damage).flatMap(([kind, count]) => (count > 0 ? [kind] : []))).toEqual(kinds);
});
