import { expect, test } from 'vitest';
import { checkInstance, endpointFinding } from '../../../src/operator/doctor.ts';
import type { Receiver } from '../../../src/push/read-receivers.ts';
import { rulesFor } from '../../../src/setup/push-targets.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const ADDRESSES: Readonly<Record<string, string[]>> = { handler: ['172.16.240.5'], stopped: ['172.16.240.6'] };

async function examine(host: string, targets: readonly string[]) {
  const url = new URL(`http://${host}:3000/hooks`);
  const connected: string[] = [];
  const finding = await endpointFinding({ url, ...rulesFor(url, targets, false) } as Receiver, targets, {
    addressesOf: async (name) => ADDRESSES[name] ?? [],
    connect: async (address) => (connected.push(address) && address.endsWith('.6') ? 'ECONNREFUSED' : null),
    hasProxy: false,
  });
  return { finding, connected };
}

test('an endpoint that accepts a connection is no finding', async () => {
  expect(await examine('handler', ['private:handler'])).toEqual({ finding: null, connected: ['172.16.240.5'] });
  expect((await examine('stopped', ['private:stopped'])).finding).toContain(
    'no connection on port 3000 (ECONNREFUSED)',
  );
});

test.each([
  ['misspelled', 'cannot resolve misspelled'],
  ['handler', 'at 172.16.240.5. Set PUSH_TARGETS=10.0.0.0/8,private:handler in .env'],
])('the finding for %s names the fix, and nothing connects', async (host, text) => {
  expect(await examine(host, ['10.0.0.0/8'])).toEqual({
    finding: expect.stringContaining(text) as string,
    connected: [],
  });
});

test.each([
  [{ HOST: '127.0.0.1' }, /^{}$/],
  [{ HOST: '0.0.0.0' }, /^HOST \(0.0.0.0\) can be reached by other machines without an API key/],
  [
    { PUBLISH: '0.0.0.0', API_KEYS_FILE: '/missing/api-keys.json' },
    /there is no API key, so the instances do not start/,
  ],
])('a missing API key is a finding only if it stops the instances: %j', async (settings, expected) => {
  const lines: string[] = [];
  const env = { REDIS_URL: 'redis://127.0.0.1:1', HOLD_URL: temporaryFolder('holding'), ...settings };
  await checkInstance([], { env, readFile: () => '', say: (line) => lines.push(line) });
  expect(lines.join('\n')).toMatch(expected);
});
