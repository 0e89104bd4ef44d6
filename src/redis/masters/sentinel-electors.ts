// Queries all Sentinels and the master.
import type { Redis } from 'ioredis';
import {
  connectOnly,
  connectToSentinel,
  connectToWatch,
  type ConnectionObserver,
  follow,
  holdWrites,
  leave,
  reasonOf,
  sendHeld,
} from '../connection/connect.ts';
import { peerOf } from '../connection/peers.ts';
import type { SentinelTarget, StoreAccess } from '../connection/connection-options.ts';
import { askMarks } from './fence-marks.ts';
import { parseRole } from './in-sync.ts';
import { SentinelDiscovery, type SentinelReply } from './sentinel-discovery.ts';
import { namedByMajority, type SeenNode } from './shard-view.ts';
import { POLL_INTERVAL_MS, TILT_PERIOD_MS } from './times.ts';
import { type Election, ONLY_SHARD, type RoleReply, type ShortReplies, type Electors } from './watched-shard.ts';

/**
 * How often Sentinels query the nodes, by default every 10 s. Saves would wait that long for a returning replica that lags.
 * Shorter than a failover takes to begin, so that no Sentinel promotes a replica by its priority from before it lagged.
 */
const paceOf = (intervalMs: number) => ['INFO-PERIOD', String(intervalMs), 'TILT-PERIOD', String(TILT_PERIOD_MS)];
/** While the deployment is idle, the keeper changes no priority. Still shorter than the 2 s after which a node is down. */
const IDLE_INFO_PERIOD_MS = 1_800;
/** A healthy node answers a ping much sooner. */
const LATE_PING_MS = 100;

const STORE_AGAIN_AFTER_MS = 5_000;
/** While all is well, a Sentinel is asked so seldom about itself and the other Sentinels. */
const ABOUT_EVERY_MS = 3_000;
/** After one has started, Sentinels need a few seconds to learn of each other. */
const MEETING_MS = 5_000;

type Connections = {
  readonly sentinel: (address: string) => Redis;
  /** For its role and marks only, so that no other reply delays it. */
  readonly master: (address: () => string | null) => Redis;
};

export const connectionsOf = (access: StoreAccess, observer: ConnectionObserver): Connections => ({
  sentinel: (address) => connectToSentinel(address, access, observer),
  master: (address) => connectToWatch(address, access, observer),
});

/** The last attempt to have a Sentinel store its state. */
type StoreAttempt = { readonly state: string; readonly atMs: number; error: Error | null };

type About = Pick<SentinelReply, 'id' | 'others' | 'isInTilt'>;
/** `calm` is what the Sentinel said about the deployment at that time, see `calmOf`. */
type KnownAbout = { readonly about: About; readonly calm: string; readonly untilMs: number };

export class SentinelElectors implements Electors {
  readonly kind = 'Sentinels';
  readonly #masterName: string;
  /** Those in the settings, as `host:port`. They know the others. */
  readonly #listed: readonly string[];
  readonly #connections: Connections;
  readonly #pollNow: () => void;
  readonly #setsPace: boolean;
  readonly #discovery = new SentinelDiscovery(performance.now());
  readonly #sentinels = new Map<string, Redis>();
  readonly #stored = new WeakMap<Redis, StoreAttempt>();
  readonly #about = new WeakMap<Redis, KnownAbout>();
  /** When the connection to a Sentinel last came up (monotonic). */
  #connectedMs = performance.now();
  readonly #master: Redis;
  #masterAddress: string | null = null;
  #isIdle = false;
  #turn = 0;

  /** `setsPace`: also sets the times of the Sentinels, which forget them when they restart. */
  constructor(
    { sentinels, masterName }: SentinelTarget,
    connections: Connections,
    pollNow: () => void,
    setsPace = false,
  ) {
    this.#masterName = masterName;
    this.#listed = sentinels.map(({ host, port }) => `${host}:${port}`);
    this.#connections = connections;
    this.#pollNow = pollNow;
    this.#setsPace = setsPace;
    this.#connectTo(this.#listed);
    this.#master = connections.master(() => this.#masterAddress);
    this.#master.on('ready', pollNow);
  }

  async ask(askedAtMs: number, isIdle = false): Promise<Election> {
    this.#isIdle = isIdle;
    const [masterReply, ...asked] = await Promise.all([
      this.#askMaster(),
      ...[...this.#sentinels].map(async ([address, sentinel]) => {
        const reply = await this.#askSentinel(sentinel);
        const storeError = reply instanceof Error ? null : this.#storeState(sentinel, reply.state, askedAtMs);
        return { address, isListed: this.#listed.includes(address), reply, storeError };
      }),
    ]);
    const { answers, unlisted } = this.#discovery.update(asked, askedAtMs);
    this.#connectTo([...this.#listed, ...unlisted]);
    this.#masterAddress = namedByMajority(answers) ?? this.#masterAddress;
    return {
      shards: new Map([[ONLY_SHARD, answers]]),
      ownerOf: () => ONLY_SHARD,
      asked,
      roleOf: (_master, masterPeers) => {
        follow(masterPeers, [this.#master]);
        return masterReply;
      },
    };
  }

  async askShortly(withElector: boolean): Promise<ShortReplies> {
    this.#isIdle = true;
    const [ofMaster, hasDoubt] = await Promise.all([this.#askMaster(), withElector && this.#doubtsReplicas()]);
    return { ofMaster, hasDoubt };
  }

  close(): void {
    this.#connectTo([]);
    void leave([this.#master], 0);
  }

  #connectTo(addresses: readonly string[]): void {
    // At other times, the next poll asks it anyway, and each attempt to reconnect would start one.
    const pollIfIdle = (): void => void (this.#isIdle && this.#pollNow());
    const connected = (): void => {
      this.#connectedMs = performance.now();
      this.#pollNow();
    };
    const connect = (address: string): Redis =>
      this.#connections.sentinel(address).on('ready', connected).on('close', pollIfIdle);
    connectOnly(this.#sentinels, new Set(addresses), connect);
  }

  /**
   * Has the Sentinel write its state to the disk after a failover. If its disk is full at that time, it only logs that, and
   * tries again at the next failover. After a restart, it would name the former master. Returns why the last attempt failed.
   */
  #storeState(sentinel: Redis, state: string, nowMs: number): Error | null {
    const last = this.#stored.get(sentinel);
    if (last?.state === state && (last.error === null || nowMs - last.atMs < STORE_AGAIN_AFTER_MS)) return last.error;
    // The last error counts until there is a reply.
    const attempt: StoreAttempt = { state, atMs: nowMs, error: last?.error ?? null };
    this.#stored.set(sentinel, attempt);
    sentinel.call('SENTINEL', 'FLUSHCONFIG').then(
      () => (attempt.error = null),
      (error: Error) => (attempt.error = error),
    );
    return attempt.error;
  }

  async #askMaster(): Promise<RoleReply> {
    try {
      const peer = peerOf(this.#master);
      holdWrites(this.#master);
      const replies = Promise.all([this.#master.call('ROLE'), askMarks(this.#master)]);
      sendHeld(this.#master);
      const [role, marks] = await replies;
      return { peer, role: parseRole(role), marks };
    } catch {
      return null;
    }
  }

  /** Asks the next Sentinel in turn. */
  async #doubtsReplicas(): Promise<boolean> {
    const sentinel = [...this.#sentinels.values()][this.#turn++ % this.#sentinels.size] as Redis;
    try {
      const replicas = (await sentinel.call('SENTINEL', 'REPLICAS', this.#masterName)) as string[][];
      return replicas.some((fields) => isLate(fields) || seenIn(fields).priority === 0);
    } catch {
      return true;
    }
  }

  /** How a Sentinel sees the deployment, or why that failed. */
  async #askSentinel(sentinel: Redis): Promise<SentinelReply | Error> {
    holdWrites(sentinel);
    const pace = paceOf(this.#isIdle ? IDLE_INFO_PERIOD_MS : POLL_INTERVAL_MS);
    if (this.#setsPace) sentinel.call('SENTINEL', 'DEBUG', ...pace).catch(() => {});
    const name = this.#masterName;
    const [last, nowMs] = [this.#about.get(sentinel), performance.now()];
    const known = last && nowMs < last.untilMs && nowMs > this.#connectedMs + MEETING_MS ? last : undefined;
    this.#about.delete(sentinel);
    try {
      const replies = Promise.all([
        // During a failover, the leading Sentinel names the new master here up to a second earlier.
        sentinel.call('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', name) as Promise<[string, string]>,
        sentinel.call('SENTINEL', 'MASTER', name) as Promise<string[]>,
        sentinel.call('SENTINEL', 'REPLICAS', name) as Promise<string[][]>,
        known?.about ?? askAbout(sentinel, name),
      ]);
      sendHeld(sentinel);
      const [address, master, replicas, first] = await replies;
      const calm = calmOf(master, replicas);
      const about = known === undefined || known.calm === calm ? first : await askAbout(sentinel, name);
      if (calm !== null && !about.isInTilt)
        this.#about.set(sentinel, { about, calm, untilMs: known?.untilMs ?? nowMs + ABOUT_EVERY_MS });
      return {
        ...about,
        quorum: Number(valueIn(master, 'quorum')),
        state: `${addressIn(master)} ${valueIn(master, 'config-epoch')}`,
        master: address.join(':'),
        nodes: new Map(replicas.concat([master]).map((fields) => [addressIn(fields), seenIn(fields)])),
        isFailingOver: /\bfailover_in_progress\b/.test(valueIn(master, 'flags')),
        masterSilentMs: Number(valueIn(master, 'last-ok-ping-reply')),
        hasDoubt: [master, ...replicas].some(isLate),
      };
    } catch (error) {
      if (/No such master/.test((error as Error).message)) return nameWatched(sentinel, error as Error);
      return reasonOf(sentinel, error as Error);
    }
  }
}

async function askAbout(sentinel: Redis, name: string): Promise<About> {
  const [id, others, info] = await Promise.all([
    sentinel.call('SENTINEL', 'MYID') as Promise<string>,
    sentinel.call('SENTINEL', 'SENTINELS', name) as Promise<string[][]>,
    sentinel.call('INFO', 'sentinel') as Promise<string>,
  ]);
  return {
    id,
    others: new Map(others.map((fields) => [valueIn(fields, 'runid'), addressIn(fields)])),
    isInTilt: /^sentinel_tilt:1/m.test(info),
  };
}

/**
 * Changes with a failover and with the number of Sentinels. Null if the report could help to exclude a node from the
 * confirmations: that must never rest on an earlier answer about TILT mode, see shard-view.ts.
 */
function calmOf(master: readonly string[], replicas: readonly (readonly string[])[]): string | null {
  const nodes = [master, ...replicas].map(seenIn);
  if (nodes.some(({ isDown, priority, infoAgeMs }) => isDown || priority === 0 || infoAgeMs === null)) return null;
  return ['flags', 'config-epoch', 'num-other-sentinels'].map((field) => valueIn(master, field)).join(' ');
}

/** Adds the names that the Sentinel knows, to help correct the setting. */
async function nameWatched(sentinel: Redis, error: Error): Promise<Error> {
  const info = String(await sentinel.call('INFO', 'sentinel').catch(() => ''));
  const names = [...info.matchAll(/^master\d+:name=([^,]*)/gm)].map(([, name]) => name);
  return names.length === 0 ? error : new Error(`${error.message}; it watches ${names.join(' and ')}`);
}

const valueIn = (fields: readonly string[], name: string): string => {
  const at = fields.indexOf(name);
  return at === -1 ? '' : (fields[at + 1] ?? '');
};
const addressIn = (fields: readonly string[]): string => `${valueIn(fields, 'ip')}:${valueIn(fields, 'port')}`;

const isLate = (fields: readonly string[]): boolean =>
  /down\b|disconnected/.test(valueIn(fields, 'flags')) || Number(valueIn(fields, 'last-ping-sent')) > LATE_PING_MS;

function seenIn(fields: readonly string[]): SeenNode {
  const priority = valueIn(fields, 'slave-priority');
  // 0 means that the node never responded, or responded in this millisecond.
  const infoAgeMs = Number(valueIn(fields, 'info-refresh'));
  return {
    isDown: /\b[so]_down\b/.test(valueIn(fields, 'flags')),
    priority: priority === '' ? null : Number(priority),
    infoAgeMs: infoAgeMs === 0 ? null : infoAgeMs,
  };
}
