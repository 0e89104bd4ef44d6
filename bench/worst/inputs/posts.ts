// The costliest posts, batches and streams.
import { MAX_BODY_BYTES } from '../../../src/http/limits/limits.ts';
import { filled, type WorstInput } from '../input.ts';

export const posts: readonly WorstInput[] = [
  {
    name: 'item, above the size of a body',
    status: 413,
    prepare: () => ({
      path: '/v1/items',
      body: filled(MAX_BODY_BYTES + 9, '{"content":"', 'a', '"}'),
      encoding: 'gzip',
    }),
  },
];
