import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runKeyCommand } from '../../../src/operator/keys/key-command.ts';
import { checkUpdate } from '../../../src/operator/check-update.ts';
import { previousRelease } from '../../../src/app/previous-release.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const PREVIOUS = previousRelease();

async function check(args: string[], settings = {}): Promise<string> {
  const lines: string[] = [];
  const env = { REDIS_URL: 'redis://127.0.0.1:1', ...settings };
  const code = await checkUpdate(args, { env, readFile: () => '', say: (line) => lines.push(line) });
  return `${code} ${lines.join('\n')}`;
}

test.each([
  [['10.0.0'], /^0 No change since.*\nNot checked: the version of Redis/],
  [['10.0.0', ''], /^0 No change since.*\nNot checked: what your scripts/],
  [['10.0.0', 'Changes: Redis'], /^0 Changes: Redis\n1 change affects/],
  [[PREVIOUS, ''], /^0 No change since.*\nCheck yourself: [^]*"openProblems"/],
])('the check with %j says what it knows, and what it has not checked', async (args, expected) => {
  expect(await check(args)).toMatch(expected);
});

test.each([
  ['on', /^4 Loses something: FORMER_METRICS is gone/],
  ['off', /^0 Changes: FORMER_METRICS is gone/],
  ['', /^0 No change since/],
])('FORMER_METRICS=%s needs consent only if it has added series', async (FORMER_METRICS, expected) => {
  expect(await check([PREVIOUS], { FORMER_METRICS })).toMatch(expected);
});

test('it names the API keys that save and read everything, and no subscription that the console can have', async () => {
  const cwd = temporaryFolder('keys');
  const env = { API_KEYS_FILE: join(cwd, 'api-keys.json'), SETUP_KEY_FILE: join(cwd, 'setup.key') };
  const run = (args: string) => runKeyCommand(args.split(' '), new Date(), { cwd, env });
  run('setup');
  run('create --client acme --scopes items:write,items:read');
  run('create --client writer --scopes items:write');
  run('create --client reader --scopes items:read --subscriptions billing');
  const text = await check([PREVIOUS], env);
  expect(text).toMatch(/^0 Changes: .*read the items of all clients.*: acme \(\w{12}\)\. /);
  expect(text).not.toMatch(/writer|billing/);
});

test.each([
  ['Without DURABILITY', { DURABILITY: '' }, { DURABILITY: 'disk' }],
  ['managed Redis', {}, { REDIS_URL: undefined, REDIS_SENTINELS: '127.0.0.1:1' }],
  ['On Kubernetes', { KUBERNETES_SERVICE_HOST: '127.0.0.1' }, {}],
])('it says "%s" only where that can apply', async (text, applying, other) => {
  expect(await check([PREVIOUS], applying)).toContain(text);
  expect(await check([PREVIOUS], other)).not.toContain(text);
});

test('a version before the previous release is refused with both ways', async () => {
  await expect(check(['0.0.1'])).rejects.toThrow(`update to ${PREVIOUS} first, or stop all processes`);
});
