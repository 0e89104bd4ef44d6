// Chooses the instance for the pulls of a push. Any instance can serve them, but pulls that wait at several make each of those
// read every event and race for it. So all pushes use the first instance that works, and spread out only under load.
import { isIP } from 'node:net';
import { crc32 } from 'node:zlib';
import { UnreachableError } from '../../client/errors.ts';
import { PollLoop } from '../lib/poll-loop.ts';
import type { Share } from '../features/delivery/partition-share.ts';

/** Together, these three let pushes leave a hung instance within two seconds. */
const CHECK_EVERY_MS = 500;
const HEARD_FOR_MS = 250;
export const CHECK_TIMEOUT_MS = 1_000;
const RESOLVE_EVERY_MS = 5_000;
/** Above so many items a second, the subscriptions are divided among the instances. */
const MAX_SHARED_RATE = 300;
/** How long they stay divided, and how long a subscription avoids an instance at which its request has failed. */
const STAY_MS = 60_000;

/** The best first. */
export const HEALTH = { ready: 0, unready: 1, silent: 2 } as const;
export type Health = (typeof HEALTH)[keyof typeof HEALTH];

/** `address` is one of the IP addresses of the URL's host. Without it, the request resolves the name. */
export type Target = { readonly url: string; readonly address?: string };

/** Of a pull for a backlog, see `Spread`. */
export type Turn = { readonly number: number; readonly maxInstances: number };

type Instance = Target & {
  /** Sorts alike in all push workers. */
  readonly key: string;
  health: Health;
  heardMs: number;
  isChecking: boolean;
  /** For each open request, what makes its sender stop waiting. */
  readonly requests: Set<() => void>;
};

type Deps = {
  readonly resolve: (host: string) => Promise<readonly string[]>;
  /** Never rejects. */
  readonly check: (target: Target) => Promise<Health>;
};

const keyOf = ({ url, address = '' }: Target): string => `${url} ${address}`;
const hostOf = (url: string): string => new URL(url).hostname.replace(/^\[|\]$/g, '');

export class Instances {
  readonly #deps: Deps;
  readonly #urls: readonly string[];
  readonly #hasNames: boolean;
  readonly #addresses = new Map<string, readonly string[]>();
  /** Also those that have left the DNS while they have requests. */
  readonly #known = new Map<string, Instance>();
  #listed: readonly Instance[] = [];
  /** By subscription. */
  readonly #failed = new Map<string, { readonly key: string; readonly untilMs: number }>();
  readonly #load = { items: 0, countsUntilMs: 0, isHighUntilMs: 0 };
  #resolving: PollLoop | undefined;
  #checks: PollLoop | undefined;
  readonly #resolved = Promise.withResolvers<void>();
  #isClosed = false;

  constructor(urls: readonly string[], deps: Deps) {
    this.#urls = urls;
    this.#hasNames = urls.some((url) => isIP(hostOf(url)) === 0);
    this.#deps = deps;
    this.#list();
  }

  /**
   * Sends a request of this subscription. Rejects if its instance turns out to be worse than another one meanwhile. The request
   * then goes on, because its response may be on the way, and `onLate` gets that.
   */
  async send<T>(
    name: string,
    request: (target: Target, share?: Share) => Promise<T>,
    onLate: (result: T) => void,
    turn?: Turn,
  ): Promise<T> {
    await this.#start();
    const shared = turn && this.#inTurn(name, turn);
    const instance = shared?.instance ?? this.#choose(name);
    const result = Promise.withResolvers<T>();
    const sending = request(instance, shared?.share);
    const leave = (): void => {
      result.reject(new UnreachableError('the instance does not respond, or is not ready'));
      sending.then(onLate, () => {});
    };
    instance.requests.add(leave);
    sending.then(
      (value) => {
        instance.heardMs = performance.now();
        return instance.requests.delete(leave) && result.resolve(value);
      },
      (error: unknown) => instance.requests.delete(leave) && result.reject(error),
    );
    return result.promise;
  }

  /** An instance can be ready and still fail one subscription, as with an outdated file or without the archive. */
  noteFailure(name: string, target: Target): void {
    this.#failed.set(name, { key: keyOf(target), untilMs: performance.now() + STAY_MS });
    void this.#resolving?.now();
  }

  noteItems(count: number): void {
    const [load, nowMs] = [this.#load, performance.now()];
    if (nowMs >= load.countsUntilMs) [load.items, load.countsUntilMs] = [0, nowMs + 1_000];
    if ((load.items += count) > MAX_SHARED_RATE) load.isHighUntilMs = nowMs + STAY_MS;
  }

  close(): void {
    this.#isClosed = true;
    this.#resolving?.close();
    this.#checks?.close();
  }

  /** With the first request, so that a process without pushes does nothing. */
  async #start(): Promise<void> {
    if (this.#isClosed) return;
    if (this.#hasNames || this.#urls.length > 1)
      this.#checks ??= new PollLoop(async () => this.#checkAll(), CHECK_EVERY_MS);
    if (!this.#hasNames) return;
    this.#resolving ??= new PollLoop(() => this.#resolve(), RESOLVE_EVERY_MS);
    await this.#resolved.promise;
  }

  async #resolve(): Promise<void> {
    const resolving = this.#urls.map(async (url) => {
      // While the name does not resolve, its last addresses stay.
      const addresses = await this.#deps.resolve(hostOf(url)).catch(() => []);
      if (addresses.length > 0) this.#addresses.set(url, addresses);
    });
    await Promise.all(resolving);
    this.#list();
    this.#resolved.resolve();
  }

  #list(): void {
    const targets = this.#urls.flatMap(
      (url): Target[] => this.#addresses.get(url)?.map((address) => ({ url, address })) ?? [{ url }],
    );
    for (const target of targets) {
      const key = keyOf(target);
      if (this.#known.has(key)) continue;
      this.#known.set(key, {
        ...target,
        key,
        health: HEALTH.ready,
        heardMs: -Infinity,
        isChecking: false,
        requests: new Set(),
      });
    }
    const keys = new Set(targets.map(keyOf).toSorted());
    this.#listed = Array.from(keys, (key) => this.#known.get(key) as Instance);
    for (const [key, { requests }] of this.#known) if (!keys.has(key) && requests.size === 0) this.#known.delete(key);
  }

  get #bestHealth(): number {
    return Math.min(...this.#listed.map(({ health }) => health));
  }

  get #usable(): readonly Instance[] {
    const best = this.#bestHealth;
    return this.#listed.filter(({ health }) => health === best);
  }

  /** Each push worker goes through all shares, and gives an instance the same one as the other workers do. */
  #inTurn(name: string, { number, maxInstances }: Turn): { instance: Instance; share: Share } | undefined {
    const usable = this.#usable;
    const count = Math.min(usable.length, maxInstances);
    if (count < 2) return undefined;
    const share = { index: number % count, count };
    // Subscriptions that use all instances have the same shares, so that an instance reads each item once for all.
    const first = count === usable.length ? 0 : crc32(name);
    const instance = usable[(first + share.index) % usable.length]!;
    return { instance: instance.key === this.#failed.get(name)?.key ? this.#choose(name) : instance, share };
  }

  #choose(name: string): Instance {
    const [usable, nowMs] = [this.#usable, performance.now()];
    const failed = this.#failed.get(name);
    if (failed !== undefined && nowMs < failed.untilMs) return usable.find(({ key }) => key > failed.key) ?? usable[0]!;
    this.#failed.delete(name);
    return usable[nowMs < this.#load.isHighUntilMs ? crc32(name) % usable.length : 0]!;
  }

  /** An unused instance counts as ready, so the checks do not grow with the number of instances. */
  #checkAll(): void {
    if (this.#known.size === 1) return;
    for (const instance of this.#known.values()) {
      const isAwaited = instance.requests.size > 0 && performance.now() - instance.heardMs > HEARD_FOR_MS;
      if (!instance.isChecking && (isAwaited || instance.health !== HEALTH.ready)) void this.#check(instance);
    }
  }

  async #check(instance: Instance): Promise<void> {
    instance.isChecking = true;
    instance.health = await this.#deps.check(instance);
    instance.isChecking = false;
    if (instance.health <= this.#bestHealth) return;
    for (const leave of instance.requests) leave();
    instance.requests.clear();
  }
}
