// The limits that hold for every request.
import { MAX_BODY_BYTES } from '../../../src/http/limits/limits.ts';
import { bytes, type LimitGroup } from './limit.ts';

export const requests: LimitGroup = {
  title: 'Every request',
  limits: [{ what: 'Size of a body, also after decompression', value: bytes(MAX_BODY_BYTES), beyond: '413' }],
};
