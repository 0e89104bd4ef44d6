// Rows of one file that equal each other, in `items import`.
import { expect, test } from 'vitest';
import { EqualRows } from '../../../client/cli/equal-rows.ts';
import { importLines } from '../../../client/cli/import-lines.ts';

async function sent(text: string, equalRows: EqualRows, skippedLines = 0): Promise<string[]> {
  const chunks = (async function* () {
    yield Buffer.from(text);
  })();
  const requests: string[] = [];
  for await (const { bytes } of importLines(chunks, { format: 'text' }, { equalRows, skippedLines })) {
    requests.push(Buffer.from(bytes ?? []).toString());
  }
  return requests;
}

const keeping = (): EqualRows => new EqualRows(true, 10);

test('kept rows are different requests, which do not depend on their place or on an interruption', async () => {
  const requests = await sent('a\nb\na\nb\na\n', keeping());
  expect(new Set(requests).size).toBe(5);
  expect(requests.slice(0, 2)).toEqual(['{"content":"a"}', '{"content":"b"}']);
  expect(new Set(await sent('b\nb\na\na\na\n', keeping()))).toEqual(new Set(requests));
  expect(await sent('a\nb\na\nb\na\n', keeping(), 3)).toEqual(requests.slice(3));
});

test('the first ones are named, the others counted', async () => {
  const equalRows = new EqualRows(false, 1);
  await sent('a\n\n\na\na\na\n', equalRows);
  expect(equalRows.notes()).toEqual([
    'Line 4 equals line 1.',
    '2 more lines equal an earlier one. --dry-run names them.',
    expect.stringContaining('--keep-equal-rows'),
  ]);
});

test('past the limit, naming ends with a note and keeping with an error', async () => {
  const equalRows = new EqualRows(false, 10, 2);
  await sent('a\nb\nc\nc\n', equalRows);
  expect(equalRows.notes()).toEqual([expect.stringMatching(/^Lines after line 2 .* not named/)]);
  await expect(sent('a\nb\nc\n', new EqualRows(true, 10, 2))).rejects.toThrow('can compare 2 different rows');
});

test('a kept row has the key that earlier imports gave it, so it is not saved again', async () => {
  expect((await sent('a\na\n', keeping()))[1]).toBe(
    '{"content":"a","dedupKey":"equal-row-2-491f82324d156b70785090b40a136759"}',
  );
});
