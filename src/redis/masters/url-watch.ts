// Watches the master behind REDIS_URL: which node it is, and which replicas must confirm a save. Relies on INFO and WAIT,
// because providers offer no Sentinels, and often refuse ROLE.
import { randomUUID } from 'node:crypto';
import type { Redis } from 'ioredis';
import { PollLoop } from '../../lib/poll-loop.ts';
import { newClient, type StoreAccess } from '../connection/connection-options.ts';
import { quoteOf, isRefusal } from '../connection/faults.ts';
import { type NodeInfo, ONE_ATTEMPT, parseInfo } from '../connection/node-info.ts';
import { AwaitedReplicas } from './awaited-replicas.ts';
import { isReplicaIn, listedIn, nodeIdIn, sightingIn } from './replication-info.ts';
import { isCached, UrlConnections } from './url-connections.ts';
import type { Disks, UrlDisks } from './url-disks.ts';

const INTERVAL_MS = 1_000;
/** In the small deployment, the address never moves, and a restart closes the connections. */
const SMALL_INTERVAL_MS = 10_000;
const INTERVAL_WITHOUT_MASTER_MS = 250;
/** Only a new connection shows where the address leads now. */
const NEW_CONNECTION_AFTER_MS = 5_000;
/** How long a stale DNS cache may still name the former master. */
const STALE_DNS_MS = 30_000;
/** How long replicas have to answer the WAIT that counts them. */
const COUNT_MS = 200;
/** More than any provider offers. */
const MAX_REPLICAS = 16;
const RECORD_FIELD = 'replicas';

export type UrlView = {
  readonly nodeId: string;
  /** Undefined if the master hides it. */
  readonly replicationId: string | undefined;
  /** False if INFO says nothing about replication. */
  readonly showsReplication: boolean;
  /** The replicas that it lists, and those that answered WAIT. */
  readonly listed: number;
  readonly confirming: number;
  /** See `AwaitedReplicas`. */
  readonly awaited: number;
  readonly usual: number;
  /** The reply of Redis if it refuses WAIT. */
  readonly waitRefusal: string | null;
  /** Undefined if DURABILITY is set, and in the small deployment. */
  readonly disks?: Disks | undefined;
};

/** `id` is that of the node, or else its marker, or else empty. Each promotion changes `replicationId`. */
type Master = { readonly id: string; readonly replicationId: string | undefined };

type UrlWatchOptions = {
  readonly access: StoreAccess;
  /** See `AwaitedReplicas`. */
  readonly graceMs: number | undefined;
  readonly disks?: UrlDisks | undefined;
  /** The hash in which instances share the awaited replicas. */
  readonly recordKey: string;
  /** False until the layout is written: the record would look like the data of somebody else. */
  readonly mayWrite: () => boolean;
  readonly onMasterChange: (nodeId: string) => void;
};

export class UrlWatch {
  readonly connections = new UrlConnections(() => this.#connectionClosed());
  readonly #options: UrlWatchOptions;
  readonly #replicas: AwaitedReplicas;
  readonly #polls: PollLoop;
  #connection: { readonly client: Redis; readonly openedAtMs: number } | null = null;
  #isInDoubt = false;
  #view: UrlView | null = null;
  #written: string | null = null;
  #master: Master | null = null;
  #former: (Master & { readonly leftAtMs: number }) | null = null;
  #leadsToFormer = false;
  #nextMarker = randomUUID();

  constructor(options: UrlWatchOptions) {
    this.#options = options;
    this.#replicas = new AwaitedReplicas(options.graceMs);
    this.#polls = new PollLoop((atMs) => this.#poll(atMs), INTERVAL_MS);
  }

  /** The last master that was found; null before the first one. */
  get view(): UrlView | null {
    return this.#view;
  }

  /** What `connections.nodeIdOf` returns for a connection to the master. Null while it is unclear which node that is. */
  get masterId(): string | null {
    return this.#leadsToFormer ? null : (this.#master?.id ?? null);
  }

  /** How many replicas must confirm a save now. */
  get awaited(): number {
    return this.#replicas.count;
  }

  /**
   * Takes the INFO that followed a commit, so that a new replica counts at once. Returns false if it is not from the master of
   * the view.
   */
  accepts(fields: NodeInfo['fields']): boolean {
    const isSame = !isReplicaIn(fields) && fields.get('master_replid') === this.#view?.replicationId;
    if (isSame) this.#replicas.include(listedIn(fields));
    else this.#lookAgain();
    return isSame;
  }

  close(): void {
    this.#polls.close();
    this.#disconnect();
  }

  #connectionClosed(): void {
    // Without ids, nothing tells which connections are at the former master.
    if (this.#view?.nodeId === '') this.connections.reconnectAll();
    this.#lookAgain();
  }

  #lookAgain(): void {
    this.#isInDoubt = true;
    void this.#polls.now();
  }

  async #poll(atMs: number): Promise<number> {
    try {
      const { target } = this.#options.access;
      const isSmall = target.kind === 'standalone' && target.isSmall === true;
      if (await this.#look(await this.#client(atMs)))
        return isSmall && this.awaited === 0 ? SMALL_INTERVAL_MS : INTERVAL_MS;
    } catch {
      // The setup check and the other connections report why.
    }
    this.#disconnect();
    return INTERVAL_WITHOUT_MASTER_MS;
  }

  async #client(atMs: number): Promise<Redis> {
    const isOld = atMs - (this.#connection?.openedAtMs ?? atMs) >= NEW_CONNECTION_AFTER_MS;
    // A replica also goes missing when it is promoted.
    const lacksReplica = this.#view !== null && this.#view.confirming < this.#view.awaited;
    if (isOld || lacksReplica || this.#isInDoubt) this.#disconnect();
    this.#isInDoubt = false;
    if (this.#connection !== null) return this.#connection.client;
    const client = newClient('watch', this.#options.access, COUNT_MS, ONE_ATTEMPT).on('error', () => {});
    this.#connection = { client, openedAtMs: atMs };
    await client.connect();
    return client;
  }

  #disconnect(): void {
    this.#connection?.client.disconnect();
    this.#connection = null;
  }

  /** Returns false if the address leads to a replica or to the former master, as it can during a failover. */
  async #look(client: Redis): Promise<boolean> {
    const info = await replyOrRefusal(client, 'INFO');
    const fields = parseInfo(info instanceof Error ? '' : String(info));
    if (isReplicaIn(fields)) return false;
    const nodeId = nodeIdIn(fields);
    if (!(await this.#follow(client, fields))) return false;
    const shared = await replyOrRefusal(client, 'HGET', this.#options.recordKey, RECORD_FIELD);
    const waited = await replyOrRefusal(client, 'WAIT', String(replicasToCount(fields)), String(COUNT_MS));
    const seen = sightingIn(fields, waited instanceof Error ? 0 : Number(waited));
    const isFirst = this.#view === null && seen.listed.length === 0;
    const sighting = isFirst && seen.hadReplica ? { ...seen, hadReplica: await hasServedReplica(client) } : seen;
    const replicas = waited instanceof Error ? 0 : Math.max(sighting.listed.length, sighting.confirming);
    const disks = await this.#options.disks?.look(client, fields, this.#master?.id ?? '', replicas);
    const record = typeof shared === 'string' ? shared : null;
    const awaitedBefore = this.#replicas.count;
    this.#replicas.update(sighting, record, performance.now());
    // Without ids, our connections could be at a former master whose replica was promoted.
    if (nodeId === '' && this.#replicas.count < awaitedBefore) this.connections.reconnectAll();
    if (this.#view !== null && this.#view.nodeId !== nodeId) this.#options.onMasterChange(nodeId);
    this.#view = {
      nodeId,
      replicationId: fields.get('master_replid'),
      showsReplication: fields.has('connected_slaves'),
      listed: sighting.listed.length,
      confirming: sighting.confirming,
      awaited: this.#replicas.count,
      usual: this.#replicas.usual,
      waitRefusal: waited instanceof Error ? quoteOf(waited) : null,
      disks,
    };
    await this.#share(client, record);
    return true;
  }

  /** Moves all connections to this node, unless the address has just left it: then either answer of DNS can be the stale one. */
  async #follow(client: Redis, fields: NodeInfo['fields']): Promise<boolean> {
    if (this.#former !== null && performance.now() - this.#former.leftAtMs >= STALE_DNS_MS) this.#former = null;
    const nodeId = nodeIdIn(fields);
    const id = nodeId || (await this.#markerAt(client));
    const replicationId = fields.get('master_replid');
    this.#leadsToFormer = id === this.#former?.id && replicationId === this.#former.replicationId;
    if (this.#leadsToFormer) return false;
    if (this.#master?.id && this.#master.id !== id) this.#former = { ...this.#master, leftAtMs: performance.now() };
    this.#master = { id, replicationId };
    this.connections.useMarker(nodeId === '' ? id : '');
    this.connections.follow(id);
    return true;
  }

  /**
   * Recognises a node without an id by a script of our own in its cache, which replicas do not get since Redis 7.0. Returns
   * its SHA-1, or nothing if the provider refuses the commands.
   */
  async #markerAt(client: Redis): Promise<string> {
    const has = async (sha1: string) => isCached(await replyOrRefusal(client, 'SCRIPT', 'EXISTS', sha1));
    for (const known of [this.#master, this.#former]) if (known?.id && (await has(known.id))) return known.id;
    // Another one for each node, also if the reply gets lost.
    const marker = this.#nextMarker;
    this.#nextMarker = randomUUID();
    const loaded = await replyOrRefusal(client, 'SCRIPT', 'LOAD', `return '${marker}'`);
    if (typeof loaded === 'string' && (await has(loaded))) return loaded;
    // Otherwise each look would add a script to the cache.
    this.#nextMarker = marker;
    return '';
  }

  /** Writes only our own changes, so that instances that differ for a moment do not overwrite each other again and again. */
  async #share(client: Redis, shared: string | null): Promise<void> {
    const { recordKey, mayWrite } = this.#options;
    const { record, count } = this.#replicas;
    const isNews = shared === null ? count > 0 : record !== shared && record !== this.#written;
    if (!mayWrite()) return;
    try {
      if (isNews) await client.hset(recordKey, RECORD_FIELD, record);
      this.#written = record;
    } catch {
      // As in a full Redis. The next poll tries it again.
    }
  }
}

/** Where INFO lists no replica, WAIT finds hidden ones. A master without a backlog has none. */
function replicasToCount(fields: NodeInfo['fields']): number {
  if (fields.get('repl_backlog_active') === '0') return 0;
  return listedIn(fields).length || MAX_REPLICAS;
}

/** `redis-cli --rdb` leaves the same traces as a replica, but sends SYNC instead of PSYNC. */
async function hasServedReplica(client: Redis): Promise<boolean> {
  const stats = parseInfo(String(await replyOrRefusal(client, 'INFO', 'commandstats')));
  return stats.has('cmdstat_psync') || !stats.has('cmdstat_sync');
}

/** Returns the error if Redis refuses just this command, and throws any other. */
async function replyOrRefusal(client: Redis, name: string, ...args: string[]): Promise<unknown> {
  try {
    return await client.call(name, ...args);
  } catch (error) {
    if (!isRefusal(error as Error)) throw error;
    // A missing password looks the same, but fails here too.
    await client.ping();
    return error;
  }
}
