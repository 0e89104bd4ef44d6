import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { createLogger } from '../../../src/lib/observability/logger.ts';
import { createMetrics } from '../../../src/lib/observability/metrics.ts';
import { checkInstance, endpointFinding } from '../../../src/operator/doctor.ts';
import type { Endpoint } from '../../../src/features/push-request/read-endpoints.ts';
import { openFile } from '../../../src/app/open-file.ts';
import { fileProblems } from '../../../src/app/status-totals.ts';
import { rulesFor } from '../../../src/features/setup/push-targets.ts';
import { certifyIn } from '../../support/certificates.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { pretendNode20 } from '../../support/node-version.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { METRIC_LABELS } from '../../support/test-app.ts';

const ADDRESSES: Readonly<Record<string, string[]>> = { handler: ['172.16.240.5'], stopped: ['172.16.240.6'] };

async function examine(host: string, targets: readonly string[]) {
  const url = new URL(`http://${host}:3000/hooks`);
  const connected: string[] = [];
  const finding = await endpointFinding({ url, ...rulesFor(url, targets, false) } as Endpoint, targets, {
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
  const lines = await findingsWith({ HOLD_URL: temporaryFolder('holding'), ...settings });
  expect(lines.join('\n')).toMatch(expected);
});

async function linesWith(settings: Readonly<Record<string, string>>): Promise<string[]> {
  const lines: string[] = [];
  const env = { REDIS_URL: 'redis://127.0.0.1:1', ...settings };
  await checkInstance([], { env, readFile: () => '', say: (line) => lines.push(line) });
  return lines;
}

const findingsWith: typeof linesWith = async (settings) =>
  (await linesWith(settings)).filter((line) => !line.startsWith('Warning: '));

test('a Node that is out of support gets a warning', async () => {
  pretendNode20();
  const [first] = await linesWith({ HOLD_URL: temporaryFolder('holding') });
  expect(first).toMatch(/^Warning: Node 20.20.2 is out of support/);
});

test('an expired certificate is found while the service is down', async () => {
  const TLS = temporaryFolder('tls');
  certifyIn(TLS, 'nginx');
  useFakeTime();
  vi.setSystemTime(Date.now() + 3 * 86_400_000);
  expect((await findingsWith({ TLS, HOLD_URL: TLS }))[0]).toMatch(/nginx\.crt expired on /);
});

/** Root can read every file. This covers only what `work` does before its first `await`. */
function withoutRoot<T>(work: () => T): T {
  if (process.geteuid?.() !== 0) return work();
  process.seteuid?.(1_000);
  try {
    return work();
  } finally {
    process.seteuid?.(0);
  }
}

test.each([
  ['api-keys.json', 'chmod 644'],
  ['.', 'chmod a+rx'],
])('doctor and the status name the file and the fix if "%s" may not be read', async (closed, fix) => {
  const [dir, HOLD_URL] = [temporaryFolder('keys'), temporaryFolder('holding')];
  const path = join(dir, 'api-keys.json');
  writeFileSync(path, '{"keys":[]}');
  chmodSync(dir, 0o755);
  chmodSync(join(dir, closed), 0);
  const [finding] = await withoutRoot(() => findingsWith({ API_KEYS_FILE: path, HOLD_URL }));
  const metrics = createMetrics({ ...METRIC_LABELS, pendingSaves: () => 0 });
  const reporting = { metrics, logger: createLogger('silent'), unreadable: new Map<string, string>() };
  expect(() => withoutRoot(() => openFile('API_KEYS_FILE', (read) => read(path), String, reporting))).toThrow(fix);
  chmodSync(dir, 0o755);
  metrics.fileInvalid.set({ file: 'API_KEYS_FILE' }, 1);
  const text = `The service cannot read ${path}, so its changes have no effect. Run: ${fix} ${join(dir, closed)}`;
  expect([finding, ...(await fileProblems(metrics, reporting.unreadable))]).toMatchObject([text, { text }]);
});
