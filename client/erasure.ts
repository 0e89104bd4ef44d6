// Erases many items, and reads the status of an erasure: which locations still have what was erased.
import { type Connection, exchange, type Fields, has, read } from './exchange.ts';

export type ErasureLocation = {
  /** Such as `archive`, `redis-node` or `backups`. Later versions can add kinds. */
  readonly kind: string;
  /** Of a Redis node or a standby. An API key in a space gets one location for all, without a name. */
  readonly name: string | null;
  /** `retained`: kept on purpose, without any content. `out-of-reach`: the service cannot erase there. */
  readonly state: 'done' | 'pending' | 'retained' | 'out-of-reach';
  readonly detail: string;
  /** When it should be done at the latest, if that is known. */
  readonly dueAt: string | null;
  /** Only for `rejected-webhooks`: the sources that keep some from before. */
  readonly sources?: readonly { readonly name: string; readonly count: number }[];
  /** Only for `rejected-webhooks`, if one was accepted after `at`. Search again: it is an event now. */
  readonly acceptedAt?: string;
};

export type ErasureStatus = {
  /** It is about all that was erased, or had expired, before this time. */
  readonly at: string;
  readonly checkedAt: string;
  /** Of your API key. */
  readonly space: string | null;
  /** Whether no location is pending. */
  readonly isComplete: boolean;
  readonly locations: readonly ErasureLocation[];
};

export type ErasureCall = {
  /** The `at` of the first status after your last erasure. By default now. */
  readonly at?: string | undefined;
  readonly signal?: AbortSignal | undefined;
};

export const readErasure = (connection: Connection, { at, signal }: ErasureCall): Promise<ErasureStatus> =>
  read(
    connection,
    at === undefined ? '/v1/erasure' : `/v1/erasure?at=${encodeURIComponent(at)}`,
    has('isComplete', 'locations'),
    signal,
  );

/** `absent`: no item has this id, which can also mean that an earlier attempt erased it. */
export type ErasedItems = { readonly erased: readonly string[]; readonly absent: readonly string[] };

export type DeleteAllCall = {
  /** Gets the ids of each step that is confirmed, erased or absent. */
  readonly onDone?: (ids: readonly string[]) => void;
  readonly signal?: AbortSignal | undefined;
};

const IDS_PER_REQUEST = 1_000;

export async function deleteAll(
  connection: Connection,
  ids: readonly string[],
  { signal, onDone }: DeleteAllCall,
): Promise<ErasedItems> {
  // An id ends with its partition. A request for few partitions reads few files of the archive.
  const byPartition = new Map<string, string[]>();
  for (const id of new Set(ids)) {
    const partition = id.slice(id.lastIndexOf('-'));
    if (byPartition.get(partition)?.push(id) === undefined) byPartition.set(partition, [id]);
  }
  const sorted = [...byPartition.values()].flat();
  const all = { erased: [] as string[], absent: [] as string[] };
  for (let at = 0; at < sorted.length; at += IDS_PER_REQUEST) {
    for (const open = new Set(sorted.slice(at, at + IDS_PER_REQUEST)); open.size > 0;) {
      const { erased, absent } = await deleteSome(connection, [...open], signal);
      all.erased.push(...erased);
      all.absent.push(...absent);
      for (const id of [...erased, ...absent]) open.delete(id);
      onDone?.([...erased, ...absent]);
    }
  }
  return all;
}

/** Has the outcome of at least one id. A 503 has those that the service has confirmed before its deadline. */
async function deleteSome(connection: Connection, ids: readonly string[], signal: AbortSignal | undefined) {
  const wanted = new Set(ids);
  const isAnswer = ({ erased, absent }: Fields): boolean =>
    Array.isArray(erased) && Array.isArray(absent) && wanted.has((erased[0] ?? absent[0]) as string);
  const asked = {
    method: 'POST',
    path: '/v1/items/erase',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ ids }),
    expected: [200],
    isAnswer,
    isPartial: isAnswer,
  } as const;
  return (await exchange(connection, asked, signal)).body as ErasedItems;
}

const TITLES: Readonly<Record<string, string>> = {
  index: 'API and console',
  archive: 'Archive',
  'redis-node': 'Redis',
  'managed-redis': 'Managed Redis',
  standby: 'Standby',
  'held-webhooks': 'Held webhooks',
  'rejected-webhooks': 'Rejected webhooks',
  notes: 'Digests',
  unsearchable: 'Not searched',
  backups: 'Backups',
  copies: 'Other copies',
  'former-nodes': 'Former nodes',
  logs: 'Logs',
  memory: 'Memory',
  consumers: 'Consumers',
};

export const locationTitle = ({ kind, name }: ErasureLocation): string =>
  `${TITLES[kind] ?? kind}${name === null ? '' : ` ${name}`}`;

/** Whether something waits only for a sweep or a rewrite. */
export const canBeHurried = ({ locations }: ErasureStatus): boolean =>
  locations.some(
    ({ kind, state, sources }) =>
      state === 'pending' && (kind === 'archive' || kind === 'redis-node' || sources?.length === 0),
  );

/** A table for a terminal. */
export function locationLines({ locations }: Pick<ErasureStatus, 'locations'>): string[] {
  const width = Math.max(...locations.map((location) => locationTitle(location).length));
  return locations.map((location) => {
    const { state, detail, dueAt } = location;
    const due = dueAt === null ? '' : ` Due by ${dueAt.slice(0, 16)}Z.`;
    return `${state.replaceAll('-', ' ').padEnd(12)}  ${locationTitle(location).padEnd(width)}  ${detail}${due}`;
  });
}
