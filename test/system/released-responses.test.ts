// Today's service responds as the last release did. Fields may come; every other difference needs a line in the changelog.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { spawnForTest } from '../support/ending.ts';
import { FOLDER, LAST_RELEASE } from '../support/released/archive.ts';
import { unexplained } from '../support/released/changes.ts';
import { differences } from '../support/released/responses/differences.ts';
import { recordResponses } from '../support/released/responses/record.ts';
import type { Results } from '../support/released/responses/session.ts';

test('the responses are those of the last release', async () => {
  const before = Object.entries(
    JSON.parse(readFileSync(join(FOLDER, LAST_RELEASE, 'responses.json'), 'utf8')) as Results,
  );
  expect(before.length).toBeGreaterThan(80);
  const today = await recordResponses(join(import.meta.dirname, '../..'), spawnForTest);
  expect(unexplained(before.flatMap(([name, response]) => differences(response, today[name], name)))).toEqual([]);
});

test.each([
  [{ status: 200, body: { a: 1 } }, { status: 200, body: { a: 1, b: 2 } }, []],
  [{ status: 422, body: { a: 1 } }, { status: 201 }, []],
  [{ status: 401, body: { a: 1 } }, { status: 201 }, ['x/status: 401 → 201']],
  [{ status: 200, body: { a: 1 } }, { status: 200, body: {} }, ['x/body/a: 1 → none']],
  [{ behindSeconds: 15 }, { behindSeconds: 16 }, []],
  [{ behindSeconds: 15 }, { behindSeconds: 0 }, ['x/behindSeconds: 15 → 0']],
  [{ list: [1] }, { list: [1, 2] }, ['x/list/length: 1 → 2']],
  [{ status: 200 }, undefined, ['x: some → none']],
])('%j and then %j differ in %j', (before, now, lines) => {
  expect(differences(before, now, 'x')).toEqual(lines);
});
