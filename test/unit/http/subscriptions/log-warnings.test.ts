// Warnings about subscriptions in the log.
import { expect, test, vi } from 'vitest';
import { createLogger } from '../../../../src/observability/logger.ts';
import { logWarnings } from '../../../../src/http/subscriptions/log-warnings.ts';
import { readSubscriptions } from '../../../../src/subscriptions/subscription-file.ts';
import { SubscriptionWarnings } from '../../../../src/subscriptions/subscription-warnings.ts';
import { atEnd } from '../../../support/ending.ts';
import { MemoryDeliveries } from '../../../support/memory-deliveries.ts';

test('a misspelt place is logged once, however many items show it', async () => {
  vi.useFakeTimers();
  atEnd(() => void vi.useRealTimers());
  const consumers = readSubscriptions('{"subscriptions":{"billing":{"where":{"/tpye":"paid"}},"all":{}}}');
  const saved = new MemoryDeliveries();
  const store = { list: async () => ({ items: [...saved.items], next: null }) };
  const lines: string[] = [];
  const logger = createLogger('info', { write: (line: string) => void lines.push(line) });
  atEnd(logWarnings(() => consumers, new SubscriptionWarnings({ store, senders: () => ['shop'] }), logger));
  for (let n = 0; n < 3; n++) {
    await vi.advanceTimersByTimeAsync(5_000);
    saved.save('{"type":"paid"}');
  }
  await vi.advanceTimersByTimeAsync(5_000);
  expect(lines.map((line) => JSON.parse(line) as unknown)).toMatchObject([
    { level: 'warn', subscription: 'billing', msg: expect.stringContaining('/tpye') },
  ]);
});
