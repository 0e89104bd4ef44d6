// What programs send when their conversion to JSON fails, and what only looks like it.
import { expect, test } from 'vitest';
import { isEmptyValue, isTypeName } from '../../../src/model/placeholder.ts';

function kindOf(value: unknown): string {
  const content =
    typeof value === 'string'
      ? ({ kind: 'string', text: value } as const)
      : ({ kind: 'json', text: JSON.stringify(value) } as const);
  return isTypeName(content) ? 'type name' : isEmptyValue(content) ? 'empty value' : 'data';
}

test.each<[string, unknown[]]>([
  [
    'type name',
    [
      'System.Collections.Hashtable',
      'System.Object[]',
      '[object Object]',
      '<shop.Order object at 0x7f2c>',
      'com.shop.Order@1b6d3586',
    ],
  ],
  [
    'empty value',
    [false, null, '', {}, [], '{}', 'undefined', 'Array', '${body}', '{{ order }}', { id: 0, lines: [{ sku: '' }] }],
  ],
  ['data', ['order 17', 'System.Ready', 'jo.doe@cafe', '$10 paid', true, 10, { id: 1 }, { note: 'null and void' }]],
])('%s', (kind, values) => {
  expect(values.filter((value) => kindOf(value) !== kind)).toEqual([]);
});
