// The gauges of the event loop's delay.
import { expect, test } from 'vitest';
import { createCommonMetrics } from '../../../src/observability/common-metrics.ts';

test('a blocked event loop shows above the limit of its alert', async () => {
  const { registry } = createCommonMetrics({ connections: [], buildInfo: { version: '1.0.0', node: 'v24' } });
  const p99 = async (): Promise<number> =>
    Number(/^nodejs_eventloop_lag_p99_seconds (\S+)$/m.exec(await registry.metrics())?.[1]);
  await expect.poll(p99).toBeGreaterThanOrEqual(0.01);
  const afterBlock = (): Promise<number> => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
    return p99();
  };
  // Node's monitor skips the first interval after each scrape.
  await expect.poll(afterBlock).toBeGreaterThan(0.2);
});
