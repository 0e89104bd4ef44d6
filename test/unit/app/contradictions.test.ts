// Settings that are valid alone, and not together.
import { expect, test } from 'vitest';
import { load, refusal, SENTINELS } from '../../support/load-config.ts';

test.each([
  [{ REDIS_CLUSTER: 'a:6379', ACKS: '1' }, 'ACKS needs'],
  [{ ...SENTINELS, RATE_LIMIT_BURST: '5' }, 'RATE_LIMIT_PER_SECOND is not'],
  [{ ...SENTINELS, OTEL_TRACES_SAMPLER_ARG: '0.5' }, 'takes none'],
  [{ REDIS_URL: 'redis://one@a', REDIS_USERNAME: 'other' }, 'set one of them'],
])('%o is rejected', (env, text) => {
  expect(refusal(env)).toContain(text);
});

test.each([
  { ...SENTINELS, REDIS_CLUSTER: 'a:6379' },
  { REDIS_URL: 'redis://one@a', REDIS_PASSWORD: 'secret' },
  { REDIS_URL: 'redis://a', REDIS_USERNAME: 'one' },
  { ...SENTINELS, OTEL_TRACES_SAMPLER_ARG: '0.5', OTEL_TRACES_SAMPLER: 'traceidratio' },
  { ...SENTINELS, POST: 'of another program' },
])('%o is accepted', (env) => {
  expect(() => load(env)).not.toThrow();
});

test('a retention counts in days or hours', () => {
  const hours = ['1d', '30d', '36h'].map((text) => load({ ...SENTINELS, CONTENT_RETENTION: text }).CONTENT_RETENTION);
  expect(hours).toEqual([24, 720, 36].map((count) => count * 3_600_000));
});

test('a share of traces above 1 is rejected, also for a sampler that takes one', () => {
  const env = { ...SENTINELS, OTEL_TRACES_SAMPLER: 'traceidratio', OTEL_TRACES_SAMPLER_ARG: '1.5' };
  expect(refusal(env)).toContain('must be a number from 0 to 1');
});
