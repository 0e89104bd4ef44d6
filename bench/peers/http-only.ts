// Our HTTP code without a store.
import { buildApp } from '../../src/http/app.ts';
import { BatchAdmission } from '../../src/http/save/batch-admission.ts';
import { ENDLESS_TIMES } from '../../src/http/server/limits.ts';
import { trustedProxies } from '../../src/http/server/trusted-proxy.ts';
import { itemAt } from '../../src/items/item.ts';
import { createLogger } from '../../src/observability/logger.ts';
import { createMetrics } from '../../src/observability/metrics.ts';
import { Readiness } from '../../src/observability/readiness.ts';
import { watchSources } from '../../src/process/open-sources.ts';

let seq = 0;

function unused(): never {
  throw new Error('not measured');
}

const logger = createLogger(process.env['LOG_LEVEL'] ?? 'info');
const metrics = createMetrics({
  connections: [],
  unconfirmedReasons: [],
  lockOutcomes: [],
  buildInfo: { version: '0', node: process.version },
  pendingSaves: () => 0,
});
const app = await buildApp({
  logger,
  metrics,
  readiness: new Readiness(0),
  isTrustedProxy: trustedProxies(['loopback']),
  nowMs: () => performance.now(),
  submit: ({ item, source }, waiter) =>
    waiter({ kind: 'saved', item: itemAt({ ms: 1_763_712_000_000, seq: seq++, partition: 7 }, item, source) }),
  store: { find: unused, list: unused, lookup: unused, counts: unused },
  erasure: { erase: unused },
  maxContentBytes: 1_048_576,
  allowedHosts: [],
  keys: null,
  sources: new Map(),
  senders: () => [],
  sourceWatch: watchSources(metrics, logger),
  rateLimit: null,
  status: null,
  subscriptions: null,
  tracer: null,
  auditLog: null,
  feed: { open: unused, skipExpired: unused, close: unused },
  maxFeedConsumers: 0,
  times: ENDLESS_TIMES,
  partitions: () => 16,
  cursorSecret: async () => Buffer.alloc(32),
  saveDeadlineMs: 12_000,
  admission: new BatchAdmission(10_000),
  servesMetrics: true,
  corsOrigins: null,
});
await app.listen({ host: '127.0.0.1', port: Number(process.env['PORT']) });
