// What the archiver and its command need before they begin.
import { expect, test } from 'vitest';
import { runArchiveCommand } from '../../../src/archiver/archive-command.ts';
import { loadArchiverConfig } from '../../../src/archiver/archiver-config.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const REDIS = { REDIS_URL: 'redis://redis.test:6379' };
const readFile = (): string => '';

test.each([{}, { AUTH: '' }])('an archiver in a container with %j needs no API keys, but its archive', (more) => {
  const env = { ...REDIS, HOST: '0.0.0.0', ...more };
  expect(loadArchiverConfig({ ...env, ARCHIVE_URL: '/archive' }, readFile)).toMatchObject({
    AUTH: 'off',
    ARCHIVE_URL: { kind: 'folder', path: '/archive' },
  });
  expect(() => loadArchiverConfig(env, readFile)).toThrow('ARCHIVE_URL is unset');
});

const run = (env: Record<string, string>, ...args: string[]) => runArchiveCommand(args, { env, readFile, say() {} });

test('the command says which location is missing or invalid', async () => {
  await expect(run({}, 'verify')).rejects.toThrow('ARCHIVE_URL is unset');
  await expect(run({ ARCHIVE_URL: temporaryFolder('archive') }, 'copy', 'gs://events')).rejects.toThrow(
    'The location must be',
  );
});
