// When the connections of an instance may be used: only at a Redis that is not older than the archive.
import { EventEmitter } from 'node:events';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { FileError } from '../../../../src/lib/object-store/errors.ts';
import { FileWriter } from '../../../../src/features/archive/format/file-writer.ts';
import { type JournalPart, storeJournal } from '../../../../src/features/archive/format/journal-file.ts';
import { writeLabel } from '../../../../src/features/archive/format/label.ts';
import { ArchiveGuard } from '../../../../src/features/archive/redis/archive-guard.ts';
import type { GatedRedis } from '../../../../src/redis/connection/gated-redis.ts';
import { StoredKeyspace } from '../../../../src/redis/data/keys.ts';
import { useFakeTime } from '../../../support/fake-time.ts';
import { MemoryFiles } from '../../../support/memory-files.ts';

beforeEach(useFakeTime);

const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

type Partition = { archive?: string; round?: number; journaled?: string; lock?: string; error?: string };
const EMPTY: Partition = {};
const inRound = (round: number, archive = 'ours'): Partition => ({ archive, round, journaled: '5-0' });

const FAULTS = {
  fails: () => Promise.reject(new FileError('unavailable', 'access denied')),
  hangs: () => new Promise<Buffer>(() => {}),
};

class Client extends EventEmitter {
  status = 'ready';
  stream = { writableCorked: 1 };
  readonly #partitions: Partition[];
  #accepted: object | null = null;

  constructor(partitions: Partition[]) {
    super();
    this.#partitions = partitions;
  }

  get isOpen(): boolean {
    return this.#accepted === this.stream;
  }

  openGate = (socket: object) => (this.#accepted = socket);
  closeGate = () => (this.#accepted = null);
  inspect = <T>(send: () => T) => send();
  get = async (key: string) => this.#at(key).lock ?? null;
  hmget = async (key: string, ...fields: (keyof Partition)[]) => fields.map((field) => this.#at(key)[field] ?? null);

  /** And connects again. */
  disconnect(): void {
    this.stream = { writableCorked: 1 };
    this.emit('ready');
  }

  #at(key: string): Partition {
    const partition = this.#partitions[Number(/\{(\d+)\}/.exec(key)?.[1])] as Partition;
    if (partition.error !== undefined) throw new Error(partition.error);
    return partition;
  }
}

const addJournal = (files: MemoryFiles, round: number): Promise<void> =>
  storeJournal(files, new FileWriter({ hasFilter: false }), {
    parts: [0, 1].map((partition) => ({ partition, round }) as JournalPart),
  });

/** The archive `ours` has round 9 of both partitions, and Redis has these. */
async function guardOf(partitions: Partition[]) {
  const files = new MemoryFiles();
  await writeLabel(files, 'ours');
  await addJournal(files, 9);
  const guard = new ArchiveGuard(new StoredKeyspace(''), files);
  const connect = async (own = [0, 1]) => {
    const shard = guard.guardShard(() => own);
    const clients = [new Client(partitions), new Client(partitions)] as const;
    for (const [i, client] of clients.entries()) shard.add(client as unknown as GatedRedis, i === 0);
    onTestFinished(() => {
      shard.close();
      for (const client of clients) client.status = 'end';
    });
    /** Lets no time pass, so an archive that hangs keeps it closed. */
    const reconnect = async (): Promise<void> => {
      for (const client of clients) client.disconnect();
      await pass(0);
    };
    await reconnect();
    return { reconnect, gates: () => clients.map(({ isOpen }) => (isOpen ? 'open' : 'closed')).join() };
  };
  return { files, connect, problems: () => guard.problems.map(({ effect, text }) => `${effect}: ${text}`) };
}

/** Has seen round 12 of both partitions for a while. */
async function running(partition = inRound(12)) {
  const partitions = [partition, partition];
  const { connect, ...rest } = await guardOf(partitions);
  const shard = await connect();
  await pass(3_000);
  expect(shard.gates()).toBe(OPEN);
  return { ...rest, ...shard, become: (other: Partition) => void partitions.fill(other) };
}

const [OPEN, CLOSED] = ['open,open', 'closed,closed'];

test.each([
  ['has the round of the archive', [inRound(9), inRound(9)], OPEN],
  ['is one round behind in one partition', [inRound(9), inRound(8)], CLOSED],
  ['is empty', [EMPTY, EMPTY], CLOSED],
  ['has another archive', [inRound(1, 'theirs'), inRound(1, 'theirs')], OPEN],
  ['does not respond for one partition', [inRound(9), { error: 'Command timed out' }], CLOSED],
  ['has handed a partition over', [inRound(9), { error: 'MOVED 1 other:6379' }], OPEN],
  ['is getting a partition', [inRound(9), { lock: 'mover' }], OPEN],
])('at the start, with a Redis that %s', async (_, partitions, gates) => {
  const shard = await (await guardOf(partitions)).connect();
  await pass(3_000);
  expect(shard.gates()).toBe(gates);
});

test('only the shard that has lost its data is closed', async () => {
  const { connect } = await guardOf([inRound(9), EMPTY]);
  const shards = [await connect([0]), await connect([1])];
  await pass(3_000);
  expect(shards.map(({ gates }) => gates())).toEqual([OPEN, CLOSED]);
});

test.each(['fails', 'hangs'] as const)('a check at an archive that %s is reported, and repeated', async (fault) => {
  const { files, connect, problems } = await guardOf([inRound(1), inRound(1)]);
  const read = vi.spyOn(files, 'read').mockImplementation(FAULTS[fault]);
  const { gates } = await connect();
  await pass(10_000);
  expect([gates(), problems()]).toEqual([OPEN, [expect.stringMatching(/^warns: .*cannot check whether Redis/)]]);
  read.mockRestore();
  await pass(20_000);
  expect([gates(), problems()]).toEqual([CLOSED, [expect.stringMatching(/^prevents: Redis is older than/)]]);
});

test('an ordinary failover does not wait for the archive', async () => {
  const { files, reconnect, gates } = await running();
  files.read = FAULTS.hangs;
  await reconnect();
  expect(gates()).toBe(OPEN);
});

test('after a failover, Redis is compared with the newest journal file in the background', async () => {
  const { files, reconnect, gates } = await running();
  await addJournal(files, 13);
  await reconnect();
  await pass(3_000);
  expect(gates()).toBe(CLOSED);
});

test('after a long time without Redis, the archive is read first', async () => {
  const { files, reconnect, gates, become } = await running();
  become({ error: 'Command timed out' });
  await pass(60_000);
  await addJournal(files, 13);
  become(inRound(12));
  await reconnect();
  expect(gates()).toBe(CLOSED);
});

test('a Redis that has gone back, but not behind the archive, is used', async () => {
  const { reconnect, gates, become, problems } = await running();
  become(inRound(10));
  await reconnect();
  await pass(3_000);
  expect([gates(), problems()]).toEqual([OPEN, []]);
});

test('a Redis that has gone back is compared with the archive as it is now', async () => {
  const { files, reconnect, gates, become } = await running();
  await addJournal(files, 11);
  become(inRound(10));
  await reconnect();
  expect(gates()).toBe(CLOSED);
});

test('keys that are deleted without a reconnect close all connections, until Redis is rebuilt', async () => {
  const { gates, become, problems } = await running();
  become(EMPTY);
  await pass(2_000);
  expect([gates(), problems()]).toEqual([CLOSED, [expect.stringMatching(/^prevents: Redis has lost its data/)]]);
  become(inRound(10));
  await pass(1_000);
  expect([gates(), problems()]).toEqual([OPEN, []]);
});

test.each<[string, (files: MemoryFiles) => unknown]>([
  ['fails', (files) => (files.read = FAULTS.fails)],
  ['hangs', (files) => (files.read = FAULTS.hangs)],
  ['is not mounted', (files) => files.bytes.clear()],
])('a Redis that comes back empty stays closed while the archive %s', async (_, breakArchive) => {
  const { files, reconnect, gates, become } = await running();
  breakArchive(files);
  become(EMPTY);
  await reconnect();
  await pass(120_000);
  expect(gates()).toBe(CLOSED);
});

test('an archive that never had an item demands nothing of an empty Redis', async () => {
  const { files, reconnect, gates, become } = await running({ archive: 'ours', round: 12 });
  files.bytes.clear();
  await writeLabel(files, 'ours');
  become(EMPTY);
  await reconnect();
  expect(gates()).toBe(OPEN);
});

test('while nothing happens, the archive is not read, because a bucket charges for that', async () => {
  const { files } = await running();
  using list = vi.spyOn(files, 'list');
  await pass(600_000);
  expect(list).not.toHaveBeenCalled();
});
