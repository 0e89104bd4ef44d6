// The costliest bodies for the routes of subscriptions. They all have one reader. Pulls of large items are in reads.ts.
import { MAX_BODY_BYTES } from '../../../src/http/server/limits.ts';
import { filled, times, type WorstInput } from '../input.ts';

const sent = (name: string, status: number, action: string, bodyOf: () => string | object): WorstInput => ({
  name: `${action}, ${name}`,
  status,
  async prepare(service) {
    await service.configure('subscriptions', 'worker', { sources: ['nobody'] });
    const body = bodyOf();
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    return { path: `/v1/subscriptions/worker/${action}`, body: text, encoding: 'gzip' };
  },
});
const ids = (count: number) => ({ ids: times(count, (n) => `1797534000000-${n}-${n % 12}`) });
const report = { receipt: 'r', error: 'e'.repeat(4_000), answer: 'ä'.repeat(2_000), status: 500, durationMs: 1 };

export const deliveries: readonly WorstInput[] = [
  sent('above the size of a body', 413, 'settle', () => filled(MAX_BODY_BYTES + 1, '', ' ', '{}')),
  sent('the most reports, below the size of a body', 200, 'settle', () => ({ retry: times(1_000, () => report) })),
  sent('above the number of reports', 422, 'settle', () => ({ done: times(8_000, () => 'r') })),
  sent('wrong reports, below the number of values', 422, 'settle', () => ({ done: times(8_000, () => null) })),
  sent('unknown fields, below the number of values', 422, 'settle', () =>
    Object.fromEntries(times(8_000, (n) => [`${n}`.padStart(1_000, 'a'), 0])),
  ),
  sent('above the number of values', 413, 'settle', () => filled(MAX_BODY_BYTES, '[', '0,', '0]')),
  sent('brackets that never close', 413, 'settle', () => filled(MAX_BODY_BYTES, '', '[', '')),
  sent('escapes', 422, 'settle', () => filled(MAX_BODY_BYTES, '"', '\\n', '"')),
  sent('white space', 200, 'pull', () => filled(MAX_BODY_BYTES, '{', '\n', '}')),
  sent('white space', 400, 'pause', () => filled(MAX_BODY_BYTES, '', '\n', 'x')),
  sent('a long time', 422, 'seek', () => ({ to: '1'.repeat(8_000_000) })),
  sent('a long duration', 422, 'pause', () => ({ for: '1'.repeat(8_000_000) })),
  sent('the most ids', 200, 'resend', () => ids(100)),
  sent('the most ids', 200, 'park', () => ids(100)),
  sent('the most ids', 200, 'drop', () => ids(100)),
  sent('the most ids', 200, 'parked/retry', () => ids(1_000)),
  sent('above the number of ids', 422, 'resend', () => ({ ids: times(8_000, () => '') })),
];
