// Watches the master behind REDIS_URL: which node it is, and which replicas must confirm a save. Relies on INFO and WAIT,
// because providers offer no Sentinels, and often refuse ROLE.
import { randomUUID } from 'node:crypto';
import type { Redis } from 'ioredis';
import { PollLoop } from '../../poll-loop.ts';
import { newClient, type StoreAccess } from '../connection/connection-options.ts';
import { quoteOf, isRefusal } from '../connection/faults.ts';
import { type NodeInfo, ONE_ATTEMPT, parseInfo } from '../connection/node-info.ts';
import { AwaitedReplicas } from './awaited-replicas.ts';
import { isReplicaIn, listedIn, nodeIdIn, sightingIn } from './replication-info.ts';
import { UrlConnections } from './url-connections.ts';

const INTERVAL_MS = 1_000;
/** In the small set-up, the address never moves, and a restart closes the connections. */
const SMALL_INTERVAL_MS = 10_000;
const INTERVAL_WITHOUT_MASTER_MS = 250;
/** Only a new connection shows where the address leads now. */
const NEW_CONNECTION_AFTER_MS = 5_000;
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
};

type UrlWatchOptions = {
  readonly access: StoreAccess;
  /** How long a missing replica is awaited. */
  readonly graceMs: number;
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
  #markerSha1: string | null = null;

  constructor(options: UrlWatchOptions) {
    this.#options = options;
    this.#replicas = new AwaitedReplicas(options.graceMs);
    this.#polls = new PollLoop((atMs) => this.#poll(atMs), INTERVAL_MS);
  }

  /** The last master that was found; null before the first one. */
  get view(): UrlView | null {
    return this.#view;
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

  /** Returns false if the address leads to a replica, as it can during a failover. */
  async #look(client: Redis): Promise<boolean> {
    const info = await replyOrRefusal(client, 'INFO');
    const fields = parseInfo(info instanceof Error ? '' : String(info));
    if (isReplicaIn(fields)) return false;
    const nodeId = nodeIdIn(fields);
    this.connections.follow(nodeId);
    if (nodeId === '') await this.#followMarker(client);
    const shared = await replyOrRefusal(client, 'HGET', this.#options.recordKey, RECORD_FIELD);
    const waited = await replyOrRefusal(client, 'WAIT', String(replicasToCount(fields)), String(COUNT_MS));
    const sighting = sightingIn(fields, waited instanceof Error ? 0 : Number(waited));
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
    };
    await this.#share(client, record);
    return true;
  }

  /** Recognises a node without an id by a script of our own in its cache, which replicas do not get since Redis 7.0. */
  async #followMarker(client: Redis): Promise<void> {
    if (this.#markerSha1 !== null) {
      const exists = await replyOrRefusal(client, 'SCRIPT', 'EXISTS', this.#markerSha1);
      const isMissing = Array.isArray(exists) && exists[0] === 0;
      if (!isMissing) return;
      this.connections.reconnectAll();
    }
    // Another one for each node, because the address can move back.
    const loaded = await replyOrRefusal(client, 'SCRIPT', 'LOAD', `return '${randomUUID()}'`);
    this.#markerSha1 = typeof loaded === 'string' ? loaded : null;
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
