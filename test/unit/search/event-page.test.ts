// A page of events ends at a size, because all its items are in memory at once.
import { expect, test } from 'vitest';
import { NO_DETAILS } from '../../../src/model/content.ts';
import { itemAt } from '../../../src/model/item.ts';
import { BEGINNING, type Slice } from '../../../src/features/search/event-log.ts';
import { mergePage } from '../../../src/features/search/event-page.ts';

const original = { method: 'POST', query: '', headers: {}, around: ['x'.repeat(1_048_576), ''] } as const;
const event = { content: { kind: 'json', text: '1' }, details: NO_DETAILS, original } as const;

async function* scan(): AsyncGenerator<Slice, void> {
  for (let ms = 30; ms > 0; ms--) {
    const at = { ms, seq: 0, partition: 0 };
    yield { items: [itemAt(at, event, 'shop')], before: at, covered: 1, archiveBytes: 0 };
  }
}

test('the envelope of a small event counts towards that size', async () => {
  const range = { partition: 0, after: BEGINNING, before: { ms: 31, seq: 0 } };
  const { items, rest } = await mergePage([range], scan, { items: 200, isTimeUp: () => false });
  expect([items.length, rest]).toEqual([16, [expect.anything()]]);
});
