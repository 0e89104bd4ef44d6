// The gauge of a source's last webhook follows Redis, and not the start of the instance.
import { expect, test, vi } from 'vitest';
import { watchLastWebhooks } from '../../../src/app/watch-last-webhooks.ts';
import { atEnd } from '../../support/ending.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { recordedReporting } from '../../support/reporting.ts';
import { sourcesIn } from '../../support/sources.ts';

function watch(entry: object, stored: { ms: number | null | Error }) {
  useFakeTime();
  const { metrics } = recordedReporting();
  const sources = sourcesIn(JSON.stringify({ sources: { shop: { verify: 'none', ...entry } } }));
  const reads = { count: 0 };
  const lastWebhookMs = async (): Promise<number | null> => {
    reads.count++;
    if (stored.ms instanceof Error) throw stored.ms;
    return stored.ms;
  };
  const gauge = metrics.sourceLastWebhook;
  const loop = watchLastWebhooks({ sources: () => sources, lastWebhookMs, gauge });
  atEnd(() => loop.close());
  const after = async (ms: number): Promise<number[]> => {
    await vi.advanceTimersByTimeAsync(ms);
    return (await gauge.get()).values.map(({ value }) => value);
  };
  return { after, gauge, reads };
}

test('a new instance has no time until Redis responds, and then the stored one', async () => {
  const stored: { ms: number | Error } = { ms: new Error('no connection') };
  const { after } = watch({ expectEvery: '1d' }, stored);
  expect(await after(2_000)).toEqual([]);
  stored.ms = 5_000;
  expect(await after(2_000)).toEqual([5]);
});

test('it learns of webhooks at other instances, and keeps a later one of its own', async () => {
  const stored = { ms: 5_000 };
  const { after, gauge } = watch({ expectEvery: '1d' }, stored);
  await after(1_000);
  stored.ms = 7_000;
  expect(await after(31_000)).toEqual([7]);
  gauge.set({ source: 'shop' }, 9);
  expect(await after(31_000)).toEqual([9]);
});

test('a source without expectEvery is read once, and has a series before its first webhook', async () => {
  const { after, reads } = watch({}, { ms: null });
  expect([await after(90_000), reads.count]).toEqual([[expect.any(Number)], 1]);
});
