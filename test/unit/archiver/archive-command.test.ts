// What `npm run archive` does when Redis fails.
import { readFileSync } from 'node:fs';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { writeLabel } from '../../../src/features/archive/format/label.ts';
import { ARCHIVE_HELP, runArchiveCommand } from '../../../src/archiver/archive-command.ts';
import * as connections from '../../../src/archiver/connect-archiver.ts';
import { FileError } from '../../../src/lib/object-store/errors.ts';
import * as archiveFiles from '../../../src/app/open-archive-files.ts';
import { type ArchiverStore, Interrupted } from '../../../src/features/archive/redis/store/archiver-store.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { SENTINELS } from '../../support/load-config.ts';
import { MemoryFiles } from '../../support/memory-files.ts';
import { outcomeOf } from '../../support/scripted-masters.ts';

beforeEach(useFakeTime);

/** The store has only `states`, which the test lets fail. Any other step throws a TypeError. */
async function command() {
  onTestFinished(() => void vi.restoreAllMocks());
  const files = new MemoryFiles();
  await writeLabel(files, 'ours');
  const states = vi.fn<ArchiverStore['states']>().mockRejectedValue(new Error('the test expects no step'));
  const store = { connections: [], states } as unknown as ArchiverStore;
  const redis = {
    store: vi.fn<connections.RedisConnection['store']>().mockResolvedValue(store),
    site: {} as connections.RedisConnection['site'],
    close: vi.fn<() => Promise<void>>(),
  };
  vi.spyOn(connections, 'connectToRedis').mockReturnValue(redis);
  vi.spyOn(archiveFiles, 'openArchiveFiles').mockResolvedValue(files);
  const said: string[] = [];
  const deps = {
    env: { ...SENTINELS, ARCHIVE_URL: 'archive' },
    readFile: () => '',
    say: (line: string) => said.push(line),
  };
  return { files, states, redis, said, run: (...args: string[]) => outcomeOf(runArchiveCommand(args, deps)) };
}

const failAfter = (ms: number, error: Error) => new Promise<never>((_, reject) => setTimeout(reject, ms, error));

test('--help after a command does not run it', async () => {
  const { run, said } = await command();
  expect([await run('repair', '--help'), said]).toEqual([0, [ARCHIVE_HELP]]);
});

test('work that goes on for a while between its interruptions is not given up', async () => {
  const { run, states } = await command();
  for (let i = 0; i < 4; i++) states.mockImplementationOnce(() => failAfter(20_000, new Interrupted('no master')));
  states.mockRejectedValue(new Error('the end'));
  expect(await run('sweep')).toBe('Error: the end');
});

test('work that is interrupted after hours is repeated for 30 seconds', async () => {
  const { run, states } = await command();
  const failover = new Interrupted('no master');
  states.mockImplementation(() => failAfter(12_000, failover));
  states.mockImplementationOnce(() => failAfter(7_200_000, failover));
  expect([await run('sweep'), states.mock.calls.length]).toEqual(['Interrupted: no master', 4]);
});

const reply = (message: string): Error => Object.assign(new Error(message), { name: 'ReplyError' });

test.each([
  new Error('Command timed out'),
  new Error("Stream isn't writeable and enableOfflineQueue options is false"),
  reply('LOADING Redis is loading the dataset in memory'),
])('a read that fails with "%s" is repeated, too', async (error) => {
  const { run, states } = await command();
  states.mockImplementation(() => failAfter(12_000, error));
  expect([await run('repair'), states.mock.calls.length]).toEqual([
    'Error: Redis has been unavailable for 30 s. Run the command again when it works',
    4,
  ]);
});

test.each([
  new Error('no disk'),
  new FileError('unavailable', 'the request to the bucket timed out'),
  reply('NOPERM this user may not use the connection'),
])('any other failure ends the command at once, and closes Redis and the files: %s', async (error) => {
  const { run, redis, files, states } = await command();
  const close = vi.spyOn(files, 'close');
  states.mockImplementation(() => failAfter(1, error));
  expect(await run('sweep')).toBe(String(error));
  expect([states, redis.close, close].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 1]);
});

test('the command waits for Redis, and says so if there is no data at all', async () => {
  const { run, redis } = await command();
  redis.store.mockImplementationOnce(() => failAfter(25_000, new Error('no master'))).mockResolvedValue(null);
  expect(await run('sweep')).toBe('Error: Neither Redis nor memory has any data.');
});

test('a directory in which the service has never run is named as that', async () => {
  const deps = { env: {}, readFile: (path: string) => readFileSync(path, 'utf8'), say() {} };
  await expect(runArchiveCommand(['rebuild', '--data', 'absent'], deps)).rejects.toThrow('has never run in absent');
});
