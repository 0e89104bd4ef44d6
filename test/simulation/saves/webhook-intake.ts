// How an instance takes webhooks, from the real parts: it saves or holds each, and saves the held ones later.
import type { FastifyRequest } from 'fastify';
import { BatchAdmission } from '../../../src/http/admission/limits/batch-admission.ts';
import { saveWebhook } from '../../../src/http/routes/webhooks/webhook-save.ts';
import { NO_DETAILS } from '../../../src/model/content.ts';
import type { SaveRequest, Waiter } from '../../../src/model/save.ts';
import { openHolding, type OpenHolding } from '../../../src/app/open-holding.ts';
import { RedisHoldingStore } from '../../../src/features/holding/redis/holding-store.ts';
import type { Source } from '../../../src/features/sources/source.ts';
import type { AppDeps } from '../../../src/http/app.ts';
import { Actor } from '../actor.ts';
import { type Disk, filesOf } from '../archive/disk.ts';
import type { Instance, InstanceSurroundings } from './instance.ts';

export const TIMEOUT_MS = 10_000;
/** An instance notices an outage of Redis after so long. */
const UNREACHABLE_AFTER_MS = 1_000;

export type IntakeSurroundings = InstanceSurroundings & {
  readonly heldFiles: Disk;
  /** 0 while it answers. */
  redisSilenceMs(): number;
  savesHeld(request: SaveRequest): void;
};

type IntakeOptions = { readonly isBucket: boolean; readonly deadlineMs: number };

/** Metrics, logs and the history: each field is the same again, and each call does nothing. */
const IGNORED: never = new Proxy(() => {}, { get: () => IGNORED, apply: () => IGNORED }) as never;

export class WebhookIntake {
  /** Its calls to the holding location. */
  readonly files: Actor;
  readonly holding: OpenHolding;
  readonly #deps: AppDeps;

  constructor(around: IntakeSurroundings, instance: Instance, { isBucket, deadlineMs }: IntakeOptions) {
    this.files = new Actor(around, `${instance.name} files`, around.keyspace);
    const submit = (request: SaveRequest, waiter: Waiter): void => instance.queue.submit(request, waiter);
    const deps = {
      submit,
      admission: new BatchAdmission(10_000),
      saveDeadlineMs: deadlineMs,
      nowMs: () => around.scheduler.nowMs,
      readiness: {
        canServe: true,
        passiveBecause: null,
        isStoreSilentFor: (ms: number) => around.redisSilenceMs() > ms,
        report: () => ({ storeReachable: around.redisSilenceMs() < UNREACHABLE_AFTER_MS }),
      },
      // The real one measures the event loop.
      scheduler: { goOn: async () => {}, waiting: 0 },
      isTrustedProxy: () => true,
      sources: new Map(),
      auditLog: null,
      ...Object.fromEntries(['history', 'logger', 'metrics', 'sourceWatch'].map((name) => [name, IGNORED])),
    } as unknown as AppDeps;
    this.holding = openHolding({
      ...deps,
      submit(request, waiter) {
        around.savesHeld(request);
        submit(request, waiter);
      },
      files: { ...filesOf(this.files, { disk: () => around.heldFiles, isFolder: false }), isBucket },
      holdingStore: new RedisHoldingStore(instance.shards),
    }) as OpenHolding;
    this.#deps = { ...deps, hold: this.holding.hold };
  }

  /** Returns the id of each event, or `held`. nginx gives all its attempts of one request the same `attemptId`. */
  async receive(name: string, texts: readonly string[], attemptId: string): Promise<readonly string[] | 'held'> {
    const source = { name, holds: true, timeoutMs: TIMEOUT_MS } as Source;
    const request = { id: attemptId, ip: '', caller: null, socket: {}, headers: { 'x-attempt-id': attemptId } };
    const items = texts.map((text) => ({
      item: { content: { kind: 'string', text } as const, details: NO_DETAILS },
      lacksKey: false,
      earlier: [],
    }));
    const result = await saveWebhook(items, source, request as unknown as FastifyRequest, this.#deps);
    return result === 'held' ? result : result.map(({ item }) => item.id);
  }
}
