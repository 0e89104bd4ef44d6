// The examples of the document.
import type { z } from 'zod';

export const ITEM = {
  id: '1763712000000-0-7',
  content: 'hello',
  source: 'anonymous',
  createdAt: '2025-11-21T08:00:00.000Z',
};
export const OTHER_ITEM = {
  id: '1763712000125-3-12',
  content: { order: 17, lines: [{ sku: 'A-1', quantity: 2 }] },
  source: 'anonymous',
  createdAt: '2025-11-21T08:00:00.125Z',
};
export const CURSOR = 'YW1pYThraDI4MH5-fn5-fn5-MC4wfn5-fn4yMy4zfn5-';
/** The `compared` field of a lookup for `ITEM`. */
export const IDENTITY = {
  kind: 'string',
  canonical: 'hello',
  sha256: '2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824',
};

const SPAN = { count: 1, postponed: 0, firstAt: ITEM.createdAt, lastAt: ITEM.createdAt, lastId: ITEM.id };

export const ATTEMPT_FIGURES = {
  delivered: 39,
  failed: 1,
  failureRate: 0.025,
  medianMs: 120,
  p95Ms: 450,
  failures: [{ cause: 'status', status: 500, ...SPAN, peak: SPAN, example: { id: ITEM.id, at: ITEM.createdAt } }],
};

/** The body of a request or response, with examples by name. */
export const bodyOf = (type: string, schema: z.ZodType, examples: Readonly<Record<string, unknown>>) => ({
  [type]: { schema, examples: Object.fromEntries(Object.entries(examples).map(([name, value]) => [name, { value }])) },
});
export const jsonOf = (schema: z.ZodType, examples: Readonly<Record<string, unknown>>) =>
  bodyOf('application/json', schema, examples);
