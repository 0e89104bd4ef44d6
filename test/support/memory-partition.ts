// An archiver with one partition, without Redis. Item number `n` has the id `n-0`.
import { onTestFinished, vi } from 'vitest';
import { openFile } from '../../src/archive/file-reader.ts';
import { compareIds, isAfter, isIn, latest, msOf, NO_ID } from '../../src/items/log-id.ts';
import { writeLabel } from '../../src/archive/label.ts';
import type { ArchivedItem } from '../../src/archive/line.ts';
import { listOurs, type Segment } from '../../src/archive/names.ts';
import { Archiver } from '../../src/archiver/archiver.ts';
import { type Context, LIMITS, type Limits } from '../../src/archiver/context.ts';
import { Catalog, segmentOf } from '../../src/redis/read-through/catalog.ts';
import { PartitionReader } from '../../src/redis/archiver-store/partition-reader.ts';
import type { PartitionState } from '../../src/redis/archiver-store/partition-state.ts';
import { MemoryFiles } from './memory-files.ts';

export const itemOf = (n: number, partition = 0): ArchivedItem => ({
  partition,
  id: `${n}-0`,
  digest: '0123456789'.repeat(4),
  source: 'shop',
  kind: 'string',
  token: 't',
  details: null,
  original: null,
  content: `order ${n}`,
});

/** `2-4 v1` has the items 3 and 4, and was written again once. */
export const shortName = ({ after, last, version }: Segment): string => `${msOf(after)}-${msOf(last)} v${version}`;

export const EMPTY_STATE = {
  partition: 0,
  status: 'current',
  archive: 'ours',
  connection: { stream: {} },
  ...Object.fromEntries(
    ['tail', 'left', 'journaled', 'sealed', 'trimmed', 'expired', 'cleared'].map((one) => [one, NO_ID]),
  ),
  round: 0,
  saved: 0,
  sealedItems: 0,
  deleted: 0,
  noted: 0,
  meta: { partitions: '1', buckets: '1' },
  unlistedErasures: [],
  subscriptions: {},
} as unknown as PartitionState;

type StepArgs = { last: string; member: string; old: string; sealedItems: number; ids: string[]; cleared: string };

export async function memoryPartition(limits: Partial<Limits> = {}) {
  const files = new MemoryFiles();
  await writeLabel(files, 'ours');
  const state = { ...EMPTY_STATE };
  const stateNow = (): PartitionState => ({ ...state, left: latest(state.trimmed, state.expired) });
  const items = new Map<string, ArchivedItem>();
  const members = new Set<string>();
  /** Erased ids that may still be in a file. */
  const toSweep = new Set<string>();
  const catalog = (): Segment[] =>
    [...members].map((member) => segmentOf(0, member)).toSorted((a, b) => compareIds(a.last, b.last));

  onTestFinished(() => void vi.restoreAllMocks());
  const reader = PartitionReader.prototype;
  vi.spyOn(reader, 'items').mockImplementation(async function* ({ after, last }) {
    const range = { after: latest(after, stateNow().left), last };
    for (const item of items.values()) if (isIn(item.id, range)) yield { items: [item], last: item.id };
    yield { items: [], last };
  });
  vi.spyOn(reader, 'index').mockImplementation(async function* () {
    yield [...items.values()];
  });
  vi.spyOn(reader, 'left').mockImplementation(async () => stateNow().left);
  vi.spyOn(reader, 'existing').mockImplementation(async (keys) => keys.filter(({ id }) => items.has(id)));
  vi.spyOn(reader, 'erasuresToSweep').mockImplementation(async () => [...toSweep]);
  vi.spyOn(Catalog.prototype, 'after').mockImplementation(async (id, count) =>
    catalog()
      .filter(({ last }) => isAfter(last, id))
      .slice(0, count),
  );

  /** What each step does in Redis. A test can replace one; false means that another archiver was faster. */
  const steps: Record<string, (args: StepArgs) => unknown> = {
    journaled: ({ last }) => (state.journaled = last),
    listed: () => (state.unlistedErasures = []),
    seal: ({ last, member, sealedItems }) => members.add(member) && Object.assign(state, { sealed: last, sealedItems }),
    replace: ({ old, member }) => members.delete(old) && members.add(member),
    swept({ ids, cleared }) {
      for (const id of ids) toSweep.delete(id);
      state.cleared = cleared;
    },
  };
  const store = {
    keyspace: { prefix: '', partitions: 1, buckets: 1 },
    connections: [state.connection.stream],
    states: async () => (state.round++, [stateNow()]),
    step: async (_state: PartitionState, name: string, args: StepArgs) => (await steps[name]?.(args)) !== false,
    catchUp: vi.fn<(state: PartitionState, round: number, step: string, args: object) => Promise<number>>(),
  };
  /** What the archiver reports, a line each. */
  const reports: string[] = [];
  const observer: Context['observer'] = {
    journaled: (count) => reports.push(`journaled ${count}`),
    sealed: (segment) => reports.push(`sealed ${shortName(segment)}`),
    trimmed: (segment) => reports.push(`trimmed ${shortName(segment)}`),
    rewritten: (segment, why) => reports.push(`${why} ${shortName(segment)}`),
    caughtUp: (count) => reports.push(`caught up ${count}`),
    noticed: (level, text) => reports.push(`${level}: ${text}`),
  };
  const context = { files, store, observer, limits: { ...LIMITS, ...limits } } as unknown as Context;
  const archiver = new Archiver(context, { rebuilds: false });

  function save(count: number): void {
    for (let n = 0; n < count; n++) {
      const item = itemOf(++state.saved);
      items.set(item.id, item);
      state.tail = item.id;
    }
  }

  /** Saves so many items for each new segment. */
  async function seal(...counts: number[]): Promise<Segment[]> {
    for (const count of counts) {
      save(count);
      await archiver.sealer.sealAll(stateNow());
    }
    reports.length = 0;
    return catalog();
  }

  function erase(n: number): void {
    items.delete(`${n}-0`);
    toSweep.add(`${n}-0`);
  }

  /** The numbers of the items whose contents are in a folder, file by file. */
  async function contentsIn(folder: string): Promise<number[][]> {
    const readers = await Promise.all((await listOurs(files, folder)).map((file) => openFile(files, file, 'whole')));
    return Promise.all(readers.map((one) => Array.fromAsync(one.allLines(), ({ id }) => msOf(id))));
  }

  const redis = { state, stateNow, items, toSweep, catalog, steps, store, save, seal, erase };
  return { ...redis, files, context, archiver, reports, contentsIn };
}
