// The service on three machines (docs/install.md#three-machines), each with its own Docker engine.
import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, cpSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { check } from '../../chaos/check/checker.ts';
import { type Copy, joinShards } from '../../chaos/check/copy.ts';
import { renderFindings } from '../../chaos/check/findings.ts';
import { Journal } from '../../chaos/journal/journal.ts';
import { type Load, startLoad } from '../../chaos/load/load.ts';
import { ArchiveReader } from '../../chaos/check/read-archive.ts';
import { readCopy } from '../../chaos/check/read-node.ts';
import { CLOCK_MARGIN_MS, type ErasureStatus } from '../../src/features/erasure/status.ts';
import { caOf, makeCertificates } from '../../stack/certificates.ts';
import { waitFor } from '../../stack/wait.ts';
import { dockerAnswers } from './compose.ts';
import { whenWeHaveEnded } from './ending.ts';
import { pushOfEverything } from './push-of-everything.ts';

const ROOT = join(import.meta.dirname, '../..');
export const MACHINES = [1, 2, 3] as const;
export type Machine = (typeof MACHINES)[number];

/** Takes seconds on an idle machine. */
export const PAUSE_MS = 60_000;

const run = promisify(execFile);
const script = join(ROOT, 'test/support/machines.sh');

/** It needs root and a Docker engine. */
export function canMakeMachines(): boolean {
  if (process.getuid?.() !== 0 || !dockerAnswers()) return false;
  try {
    execFileSync('sh', ['-c', 'command -v dockerd ip nsenter'], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

/** Machines with the images and settings, on which nothing runs yet. */
export async function makeMachines(shards: 1 | 3) {
  const dir = mkdtempSync(join(tmpdir(), 'items-machines-'));
  whenWeHaveEnded(`bash ${script} ${dir} down`);
  const machines = async (...args: string[]) =>
    (await run('bash', [script, dir, ...args], { maxBuffer: 64 * 1024 * 1024 })).stdout.trim();
  const project = 'items-machines';
  const built = ['api', 'keeper', 'archiver', 'push'].map((service) => `${project}-${service}`);
  await run('docker', ['build', '--quiet', ...built.map((image) => `--tag=${image}`), ROOT]);
  const images = (await run('docker', ['compose', 'config', '--images'], { cwd: ROOT })).stdout.split('\n');
  const official = images.filter((image) => /^(redis|nginx):/.test(image));
  await machines('up', ...built, ...new Set(official));
  await run('docker', ['rmi', ...built]);
  const addresses = await Promise.all(MACHINES.map((n) => machines('address', `${n}`)));
  const tls = join(dir, 'tls');
  makeCertificates(tls, ...addresses);
  const ca = caOf(tls);
  const archive = join(dir, 'archive');
  mkdirSync(archive);
  chownSync(archive, 1000, 1000);
  const push = await pushOfEverything(await machines('address', '100'));
  const keys = {
    ...push.secretFiles,
    'sources.json': JSON.stringify({ sources: { shop: { verify: 'none', hold: true, timeout: '100s' } } }),
    'subscriptions.json': JSON.stringify({ subscriptions: push.subscriptions }),
  };
  for (const n of MACHINES) {
    const home = join(dir, `${n}`, 'project');
    for (const part of ['docker-compose.yml', 'docker-compose.override.yml', 'nginx.conf', 'ops', 'keys']) {
      cpSync(join(ROOT, part), join(home, part), { recursive: true });
    }
    cpSync(tls, join(home, 'tls'), { recursive: true });
    for (const [name, text] of Object.entries(keys)) writeFileSync(join(home, 'keys', name), text);
    writeFileSync(
      join(home, '.env'),
      `COMPOSE_PROJECT_NAME=${project}
SHARDS=${shards}
COMPOSE_FILE=docker-compose.yml:ops/compose/hosts-$SHARDS.yml
${MACHINES.map((each) => `HOST_${each}=${addresses[each - 1]}`).join('\n')}
HOST_ADDRESS=${addresses[n - 1]}
COMPOSE_PROFILES=$HOST_ADDRESS
ARCHIVE_URL=/archive
ARCHIVE_VOLUME=${archive}
PUBLISH=0.0.0.0
AUTH=off
INSTANCES=1
`,
    );
  }

  const journal = new Journal();
  let seed = 1;
  const compose = (n: Machine, ...args: string[]) => machines('compose', `${n}`, ...args);
  const operator = (n: Machine, ...args: string[]) => compose(n, 'run', '--rm', '-T', '--no-deps', 'operator', ...args);
  /** Waits until all nodes are in sync. Returns who is master. */
  const settled = (n: Machine) => operator(n, 'sh', '/ops/redis/settled.sh', `${shards * 2}`);

  async function erasureStatus(query = ''): Promise<ErasureStatus> {
    const [response] = await once(get(`https://${addresses[0]}:8443/v1/erasure${query}`, { ca }), 'response');
    return (await json(response)) as ErasureStatus;
  }

  async function readMachine(host: string, password: string): Promise<Copy> {
    const ports = shards === 1 ? [6379] : [6381, 6382, 6383];
    const nodes = ports.map((port) => ({ host, port, username: 'operator', password, tlsCa: ca }));
    return joinShards(await Promise.all(nodes.map(async (node) => [await readCopy({ node, prefix: '' })])))[0]!;
  }

  return {
    addresses,
    compose,
    operator,
    settled,
    start: (n: Machine, ...services: string[]) =>
      compose(n, 'up', '--wait', '--no-build', ...services, 'keeper', 'nginx', 'archiver', 'push'),
    /** The body of the response. */
    async sendWebhook(n: Machine, body: string): Promise<unknown> {
      const sent = request(`https://${addresses[n - 1]}:8443/v1/sources/shop`, { ca, method: 'POST' }).end(body);
      return json(((await once(sent, 'response')) as [IncomingMessage])[0]);
    },
    crash: (n: Machine) => machines('crash', `${n}`),
    boot: (n: Machine) => machines('boot', `${n}`),
    cut: (n: Machine) => machines('cut', `${n}`),
    heal: (n: Machine) => machines('heal', `${n}`),
    down: () => push.stop().then(() => machines('down')),
    /** From clients of all three machines. */
    startLoad(): Load {
      const urls = addresses.map((address) => `https://${address}:8443`);
      return startLoad({ urls, ca, clients: 12, requestsPerSecond: 60, seed: seed++, journal, shards });
    },
    /** Returns how long a shard saved nothing after the fault. */
    async pauseAfter(what: string, load: Load, fault: () => Promise<unknown>): Promise<number> {
      await savedMore(load);
      await fault();
      load.restartGap();
      await savedMore(load, 500);
      const { longestGapMs } = load.stats();
      console.info(`${what}: no save for ${(longestGapMs / 1_000).toFixed(1)} s`);
      return longestGapMs;
    },
    /** Asks all nodes to rewrite their files. Returns the names of the nodes when each has reported that. */
    async rewriteFiles(): Promise<string[]> {
      const { at } = await erasureStatus();
      await waitFor(async () => Date.parse((await erasureStatus()).checkedAt) > Date.parse(at) + CLOCK_MARGIN_MS, {
        what: 'the margin for clocks did not pass',
      });
      await compose(1, 'exec', '-T', 'redis-1', 'sh', '/ops/redis/rewrite.sh', 'request');
      const reported = async () => {
        const nodes = (await erasureStatus(`?at=${at}`)).locations.filter(({ kind }) => kind === 'redis-node');
        return nodes.every(({ state }) => state === 'done') && nodes.map(({ name }) => String(name));
      };
      return waitFor(reported, { what: 'not all nodes have reported', everyMs: 1_000 });
    },
    /** The kinds of findings after a comparison of the responses with the data of all machines, and the archive. */
    async findings(): Promise<string[]> {
      await settled(1);
      const password = await operator(1, 'cat', '/run/secrets/password');
      const ids = (await readMachine(addresses[0]!, password)).entries.map(({ id }) => id);
      await waitFor(() => push.missingOf(ids).length === 0, { what: 'not all items were pushed' });
      const reader = new ArchiveReader(archive);
      const filesWithAll = () => {
        const files = reader.read();
        return new Set(files.flatMap(({ entries }) => entries.map(({ id }) => id))).isSupersetOf(new Set(ids)) && files;
      };
      const files = await waitFor(filesWithAll, { what: 'the archive lacks items', everyMs: 1_000 });
      // They write even when idle, so nodes that are read at different moments would differ.
      await Promise.all(MACHINES.map((n) => compose(n, 'stop', 'archiver', 'push')));
      await settled(1);
      const copies = await Promise.all(addresses.map((host) => readMachine(host, password)));
      const findings = check({ attempts: journal, copies, listing: null, files });
      console.info(renderFindings(findings));
      return Object.entries(findings.counts).flatMap(([kind, count]) => (count === 0 ? [] : [kind]));
    },
  };
}

/** In each shard. */
export async function savedMore(load: Load, count = 100): Promise<void> {
  const before = load.stats().savedIn;
  const each = count / before.length;
  await waitFor(() => load.stats().savedIn.every((saved, shard) => saved >= (before[shard] ?? 0) + each), {
    what: `${count} more saves`,
  });
}
