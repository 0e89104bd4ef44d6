// A save queue with simulated store and clock.
import { identityOf, NO_DETAILS } from '../../src/model/content.ts';
import type { Probe } from '../../src/features/items/redis/save/save-store.ts';
import type { SaveOutcome, SaveRequest, SaveTrace } from '../../src/model/save.ts';
import type { TokenKind } from '../../src/model/request-token.ts';
import { type QueueStore, SaveQueue } from '../../src/features/items/save-queue.ts';
import { type CommitFault, FakeRedis, FakeStore } from './fake-store.ts';
import { VirtualClock } from './virtual-clock.ts';

export const UNREPLICATED: CommitFault['result'] = { kind: 'unknown', failure: 'not-replicated', detail: 'short_wait' };
export const LOCK_WAIT_MS = 2_000;
export const DEADLINE_MS = 12_000;

type World = {
  maxPendingSaves?: number;
  redis?: FakeRedis;
  clock?: VirtualClock;
  /** Distinguishes instances with one Redis. */
  name?: string;
  random?: () => number;
  probe?: Probe;
  /** Replaces parts of the store, other than its saves. */
  parts?: Partial<Pick<QueueStore, 'reserveKey' | 'checks' | 'answerCounter'>>;
};

type RequestOptions = {
  token?: string;
  kind?: TokenKind;
  key?: string;
  dedupKey?: string;
  deadlineMs?: number;
  sender?: string;
  trace?: SaveTrace;
};

/** A queue with store and clock that the test controls. `counted` are the responses for existing items. */
export function setUp(world: World = {}) {
  const { maxPendingSaves = 100, redis = new FakeRedis(), clock = new VirtualClock() } = world;
  const { name = 'me', random = () => 0.5, probe, parts } = world;
  const store = new FakeStore({ redis, clock, name, probe });
  const seen = { joined: 0, batches: [] as number[] };
  const counted = { duplicates: 0, replayed: 0 };
  const queue = new SaveQueue(
    {
      store: {
        saves: store,
        answerCounter: { add: (_key, answer) => counted[answer]++ },
        reserveKey: null,
        checks: { savesForbiddenBy: null },
        ...parts,
      },
      clock,
      random,
      observer: {
        joined: () => seen.joined++,
        committed: (size) => void seen.batches.push(size),
      },
    },
    { maxPendingSaves, maxBusyMs: LOCK_WAIT_MS },
  );
  let tokens = 0;
  const request = (text: string, options: RequestOptions = {}): SaveRequest => {
    const details = options.dedupKey === undefined ? NO_DETAILS : { dedupKey: options.dedupKey };
    const item = { content: { kind: 'string', text }, details } as const;
    return {
      identity: identityOf(item, 'anonymous'),
      item,
      source: 'anonymous',
      token: options.key ?? options.token ?? `random-${name}-${tokens++}`,
      tokenKind: options.kind ?? (options.key === undefined ? 'random' : 'key'),
      deadlineMs: clock.nowMs() + (options.deadlineMs ?? DEADLINE_MS),
      sender: options.sender,
      trace: options.trace,
    };
  };
  /** Saves a text. Returns the kind of the outcome, or the code of the error. */
  const save = (text: string, options?: RequestOptions): Promise<string> =>
    outcomeOf(saveIn(queue, request(text, options)));
  return { clock, store, redis, queue, request, save, seen, counted };
}

export const saveIn = (queue: SaveQueue, request: SaveRequest): Promise<SaveOutcome> =>
  new Promise((resolve, reject) =>
    queue.submit(request, (result) => (result instanceof Error ? reject(result) : resolve(result))),
  );

export const outcomeOf = (saving: Promise<SaveOutcome>): Promise<string> =>
  saving.then(
    ({ kind }) => kind,
    (error: Error & { code?: string }) => error.code ?? error.message,
  );

/** Holds all commits until the returned function is called. */
export function holdCommits(store: FakeStore): () => void {
  const { promise, resolve } = Promise.withResolvers<void>();
  store.gate = promise;
  return () => {
    store.gate = null;
    resolve();
  };
}
