// The table of senders in the manual says what their presets do.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { SENDER_NAMES } from '../../../src/sources/known-entries.ts';
import { cellsOf } from '../../support/senders-table.ts';
import { senderSources } from '../../support/senders.ts';

test('each preset has a row with its check, its comparison and its headers', () => {
  const rows = readFileSync('docs/senders.md', 'utf8')
    .split('\n')
    .filter((line) => line.startsWith('| `'))
    .map((line) =>
      line
        .split('|')
        .slice(1, -1)
        .map((cell) => cell.trim()),
    );
  const documented = rows.map(([scheme = '', _secret, ...cells]) => [scheme.split('`')[1], ...cells]);
  const presets = [...senderSources().values()].filter(({ name }) => SENDER_NAMES.includes(name));
  expect(documented).toEqual([
    ['scheme', 'Checked', 'Compared by', 'Headers in the item'],
    ...presets.map((source) => [source.name, ...cellsOf(source)]),
  ]);
});
