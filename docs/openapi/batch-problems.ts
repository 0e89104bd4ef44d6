// The problems of batches and streams, which have the results of their items.
import { z } from 'zod';
import { batchResult, batchTotals } from '../../src/http/routes/contract/batch-schemas.ts';
import { importResult } from '../../src/http/routes/contract/moving-schemas.ts';
import { pascalCase, problemWith } from '../../src/http/routes/contract/problem-schemas.ts';
import { REFUSAL_CODES } from '../../src/http/routes/items/batch-status.ts';
import { BODY_CODES } from './item-operations.ts';
import { responsesOf } from './problem-responses.ts';

const results = z.array(z.union([batchResult, importResult])).meta({
  id: 'ResultsSoFar',
  description: 'The results as in a 2xx response. Lines of a stream that were not started have none.',
});
const fields = batchTotals.extend({ results }).partial().shape;

export const BATCH_PROBLEMS = responsesOf([...BODY_CODES, ...REFUSAL_CODES], {
  name: 'Batch',
  schemas: Object.fromEntries(
    REFUSAL_CODES.map((code) => [code, problemWith(code, `Batch${pascalCase(code)}Problem`, fields)]),
  ),
});
