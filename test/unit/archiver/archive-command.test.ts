// What `npm run archive` repeats, what it leaves alone, and what it says meanwhile.
import { readFileSync } from 'node:fs';
import { beforeEach, expect, test, vi } from 'vitest';
import { readLabel } from '../../../src/archive/label.ts';
import { LABEL } from '../../../src/archive/names.ts';
import { ARCHIVE_HELP, runArchiveCommand } from '../../../src/archiver/archive-command.ts';
import * as connections from '../../../src/archiver/connect-archiver.ts';
import { Sweeper } from '../../../src/archiver/sweep.ts';
import * as archiveFiles from '../../../src/process/open-archive-files.ts';
import { Interrupted } from '../../../src/redis/archiver-store/archiver-store.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { SENTINELS } from '../../support/load-config.ts';
import { memoryPartition } from '../../support/memory-partition.ts';
import { outcomeOf } from '../../support/scripted-masters.ts';

beforeEach(useFakeTime);

async function command() {
  const partition = await memoryPartition();
  const redis = {
    store: vi.fn<connections.RedisConnection['store']>().mockResolvedValue(partition.context.store),
    close: vi.fn<() => Promise<void>>(),
  };
  vi.spyOn(connections, 'connectToRedis').mockReturnValue(redis);
  vi.spyOn(archiveFiles, 'openArchiveFiles').mockResolvedValue(partition.files);
  const said: string[] = [];
  const deps = {
    env: { ...SENTINELS, ARCHIVE_URL: 'archive' },
    readFile: () => '',
    say: (line: string) => said.push(line),
  };
  return { ...partition, redis, said, run: (...args: string[]) => outcomeOf(runArchiveCommand(args, deps)) };
}

const failAfter = (ms: number, error: Error) => new Promise<never>((_, reject) => setTimeout(reject, ms, error));

test('--help after a command does not run it', async () => {
  const { run, said } = await command();
  expect([await run('repair', '--help'), said]).toEqual([0, [ARCHIVE_HELP]]);
});

test('work that is interrupted after hours is repeated for 30 seconds', async () => {
  const { run } = await command();
  const failover = new Interrupted('no master');
  const sweep = vi.spyOn(Sweeper.prototype, 'sweep').mockImplementation(() => failAfter(12_000, failover));
  sweep.mockImplementationOnce(() => failAfter(7_200_000, failover));
  expect([await run('sweep'), sweep.mock.calls.length]).toEqual(['Interrupted: no master', 4]);
});

test('any other failure ends the command at once, and closes Redis and the files', async () => {
  const { run, redis, files } = await command();
  const close = vi.spyOn(files, 'close');
  const sweep = vi.spyOn(Sweeper.prototype, 'sweep').mockImplementation(() => failAfter(1, new Error('no disk')));
  expect(await run('sweep')).toBe('Error: no disk');
  expect([sweep, redis.close, close].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 1]);
});

test.each([
  [true, 1],
  [false, 0],
])(
  'a sweep says that the bucket keeps former files; if that is certain (%s), it ends with %i',
  async (isCertain, code) => {
    const { run, files, said } = await command();
    Object.assign(files, { formerCopies: async () => ({ text: 'old versions stay', isCertain }) });
    expect([await run('sweep'), said.at(-1)]).toEqual([
      code,
      expect.stringMatching(/^No current file .* but old versions stay$/),
    ]);
  },
);

test('the command waits for Redis, and says so if there is no data at all', async () => {
  const { run, redis } = await command();
  redis.store.mockImplementationOnce(() => failAfter(25_000, new Error('no master'))).mockResolvedValue(null);
  expect(await run('sweep')).toBe('Error: Neither Redis nor memory has any data.');
});

test('repair names each file that it writes again, and seals the other items', async () => {
  const { run, said, files, state, seal, save, catalog } = await command();
  const [segment] = await seal(2);
  await files.remove(segment!.name);
  save(1);
  expect(await run('repair')).toBe(0);
  expect([said, state.sealed]).toEqual([[`Wrote ${catalog()[0]?.name}`, 'The archive is whole.'], '3-0']);
});

test('repair --accept-loss gives up only the lost segments, and adds up their items', async () => {
  const { run, said, files, state, seal, catalog } = await command();
  const [first, whole, third] = await seal(1, 1, 2);
  state.trimmed = '4-0';
  for (const lost of [first, third]) await files.remove(lost!.name);
  expect(await run('repair', '--accept-loss')).toBe(0);
  expect([said.at(-1), catalog()[1]]).toEqual(['The archive works again. The contents of 3 items are lost.', whole]);
});

test('repair replaces a damaged label, but never that of another archive', async () => {
  const { run, files, state } = await command();
  await files.write(LABEL, Buffer.from('torn'));
  expect([await run('repair'), await readLabel(files)]).toEqual([0, 'ours']);
  Object.assign(state, { archive: 'theirs', status: 'foreign' });
  expect([await run('repair'), await readLabel(files)]).toEqual([expect.stringContaining('another archive'), 'ours']);
});

test('only a rebuild lets an older Redis catch up with a loss, even with --accept-loss', async () => {
  const { run, archiver, files, state, seal, store, catalog } = await command();
  await seal(2);
  await archiver.journal.write();
  await files.remove(catalog()[0]!.name);
  Object.assign(state, { status: 'behind', tail: '0-0', sealed: '0-0', journaled: '0-0' });
  expect(await run('repair', '--accept-loss')).toContain('run "rebuild --accept-loss"');
  expect(store.catchUp).not.toHaveBeenCalled();
});

test('a check shows its progress at the beginning, every two seconds, and at the end', async () => {
  const { run, said, files, archiver, seal } = await command();
  await seal(1, 1, 1, 1, 1);
  await archiver.journal.write();
  const read = files.read.bind(files);
  files.read = (...args) => (vi.advanceTimersByTime(1_000), read(...args));
  expect(await run('verify')).toBe(0);
  expect(said.slice(0, -1)).toEqual([1, 3, 5, 6].map((count) => `${count} of 6 files, 0.0 MB`));
});

test('a directory in which the service has never run is named as that', async () => {
  const deps = { env: {}, readFile: (path: string) => readFileSync(path, 'utf8'), say() {} };
  await expect(runArchiveCommand(['rebuild', '--data', 'absent'], deps)).rejects.toThrow('has never run in absent');
});
