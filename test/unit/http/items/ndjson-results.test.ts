// The end of the response to a stream.
import { expect, test } from 'vitest';
import { NdjsonResults } from '../../../../src/http/routes/items/ndjson-results.ts';
import { ProblemError } from '../../../../src/http/server/response/problems.ts';

test('a stream that gets only totals still learns that further lines were rejected', () => {
  const counts = { saved: 1, replayed: 0, duplicates: 0, failed: 0 };
  const end = new NdjsonResults(1, 0).end(counts, new ProblemError('draining', 'this instance is shutting down'));
  const lines = end.trim().split('\n');
  expect(lines.map((line): unknown => JSON.parse(line))).toMatchObject([{ status: 503, code: 'draining' }, counts]);
});
