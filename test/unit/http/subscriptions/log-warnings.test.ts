// Warnings about subscriptions in the log.
import { expect, test, vi } from 'vitest';
import { createLogger } from '../../../../src/lib/observability/logger.ts';
import { logWarnings } from '../../../../src/features/delivery/log-warnings.ts';
import { readSubscriptions } from '../../../../src/features/delivery/subscription-file.ts';
import { SubscriptionWarnings } from '../../../../src/features/delivery/subscription-warnings.ts';
import { atEnd } from '../../../support/ending.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { MemoryDeliveries } from '../../../support/memory-deliveries.ts';
import { createTestApp } from '../../../support/test-app.ts';

test('a misspelt field path is logged once, however many items show it', async () => {
  vi.useFakeTimers();
  atEnd(() => void vi.useRealTimers());
  const configs = readSubscriptions('{"subscriptions":{"billing":{"where":{"/tpye":"paid"}},"all":{}}}');
  const saved = new MemoryDeliveries();
  const store = { list: async () => ({ items: [...saved.items], next: null }) };
  const lines: string[] = [];
  const logger = createLogger('info', { write: (line: string) => void lines.push(line) });
  atEnd(logWarnings(() => configs, new SubscriptionWarnings({ store, senders: () => ['shop'] }), logger));
  for (let n = 0; n < 3; n++) {
    await vi.advanceTimersByTimeAsync(5_000);
    saved.save('{"type":"paid"}');
  }
  await vi.advanceTimersByTimeAsync(5_000);
  expect(lines.map((line) => JSON.parse(line) as unknown)).toMatchObject([
    { level: 'warn', subscription: 'billing', msg: expect.stringContaining('/tpye') },
  ]);
});

test('an application logs a warning once for each version of the file, until it is closed', async () => {
  useFakeTime();
  const FILE = '{"subscriptions":{"billing":{"sources":["shpo"]}}}';
  let configs = readSubscriptions(FILE);
  const subscriptions = { subscriptionConfigs: () => configs, deliveries: new MemoryDeliveries(), pushMark: null };
  await using service = await createTestApp({ subscriptions });
  const warningsAfterReload = async () => {
    configs = readSubscriptions(FILE);
    service.reset();
    await vi.advanceTimersByTimeAsync(10_000);
    return service.lines().filter(({ level }) => level === 'warn').length;
  };
  await vi.advanceTimersByTimeAsync(10_000);

  expect(await warningsAfterReload()).toBe(1);
  await service.app.close();
  expect(await warningsAfterReload()).toBe(0);
});
