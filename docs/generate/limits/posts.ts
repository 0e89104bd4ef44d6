// The limits of posted items, batches and streams.
import { MAX_BATCH_ITEMS } from '../../../src/http/limits/limits.ts';
import { bytes, count, DEFAULTS, type LimitGroup } from './limit.ts';

export const posts: LimitGroup = {
  title: 'Items, batches and streams',
  limits: [
    {
      what: 'Size of a content',
      value: bytes(DEFAULTS.MAX_CONTENT_BYTES),
      setBy: 'MAX_CONTENT_BYTES',
      beyond: '413',
      body: { kind: 'size', operationIds: ['saveItem', 'lookUpItem', 'saveItems', 'importItems'] },
    },
    { what: 'Items in a JSON batch', value: count(MAX_BATCH_ITEMS), beyond: '422' },
  ],
};
