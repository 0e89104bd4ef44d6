// The Helm chart on a real cluster with at least three nodes, which others must not use. It is skipped without these:
//
//   KUBERNETES_CUT, KUBERNETES_BOOT   commands that cut the power of a node and start it again, such as "docker kill"
//   KUBERNETES_SHARED_CLASS           a storage class with ReadWriteMany, for the tests of held webhooks and the archive (optional)
//   KUBERNETES_VALUES                 a file with values for the chart, such as the images (optional)
//
// helm and kubectl use their own settings. This machine must reach the nodes, and the pods must reach this machine.
import { execFile } from 'node:child_process';
import { createHmac, randomUUID } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ArchiveReader } from '../../chaos/check/read-archive.ts';
import { ItemsClient } from '../../client/items-client.ts';
import { CLOCK_MARGIN_MS } from '../../src/features/erasure/status.ts';
import { waitFor } from '../../stack/wait.ts';
import { NO_LOCATIONS } from '../support/helm.ts';
import { pushOfEverything } from '../support/push-of-everything.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const { KUBERNETES_CUT: cut, KUBERNETES_BOOT: boot, KUBERNETES_VALUES: values } = process.env;
const { KUBERNETES_SHARED_CLASS: sharedClass } = process.env;
if (cut === undefined)
  console.warn('the tests of the Helm chart are skipped: KUBERNETES_CUT names no cluster for them');

const CHART = join(import.meta.dirname, '../../ops/kubernetes');
const WORKLOADS = ['statefulset/items-sentinel', 'statefulset/items-redis', 'deployment/items-keeper'].concat([
  'deployment/items-api',
  'deployment/items-nginx',
]);
const OPTIONS = ['--namespace=items-test', '--wait', '--timeout=10m', '--set=nginx.serviceType=NodePort'].concat(
  '--set=clients.first.scopes={items:write,items:read,items:delete,setup}',
  values === undefined ? [] : `--values=${values}`,
);

type Node = { readonly metadata: { readonly name: string }; readonly spec: { readonly taints?: readonly object[] } };

async function run(program: string, ...args: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(program, args, { maxBuffer: 2 ** 24 });
  return stdout.trim();
}
const kubectl = (...args: string[]): Promise<string> => run('kubectl', '--namespace=items-test', ...args);
const read = (what: string, path: string): Promise<string> =>
  kubectl('get', ...what.split(' '), `-o=jsonpath={${path}}`);
const allReady = async (): Promise<void> => {
  for (const name of WORKLOADS) await kubectl('rollout', 'status', name, '--timeout=10m');
};

/** A connection can close at the moment of a request. Clients repeat it, as documented. */
const errorsIn = (repeats: Record<string, number>): string[] =>
  Object.keys(repeats).filter((reason) => reason !== 'no response');

const SECRET = 'the secret of the code host';

/** Once, and on a connection of its own, as GitHub does it. Returns the status, or 0 without a response. */
async function postWebhook(baseUrl: string, id: string): Promise<number> {
  const body = JSON.stringify({ id });
  const headers = {
    connection: 'close',
    'content-type': 'application/json',
    'x-github-delivery': id,
    'x-hub-signature-256': `sha256=${createHmac('sha256', SECRET).update(body).digest('hex')}`,
  };
  const response = await fetch(`${baseUrl}/v1/sources/code`, { method: 'POST', headers, body }).catch(() => null);
  await response?.arrayBuffer();
  return response?.status ?? 0;
}

/** Connecting a UDP socket chooses the route, and sends nothing. */
async function ownAddressTowards(address: string): Promise<string> {
  await using socket = createSocket('udp4');
  socket.connect(9, address);
  await once(socket, 'connect');
  return socket.address().address;
}

/** The pod of the Redis master. */
async function master(): Promise<string> {
  for (const pod of ['items-redis-0', 'items-redis-1', 'items-redis-2']) {
    const command = ['env', 'SECRETS=/run/secrets/operator', 'sh', '/ops/redis/cli.sh', '127.0.0.1:6379', 'role'];
    const role = await kubectl('exec', pod, '--container=redis', '--', ...command).catch(() => '');
    if (role.startsWith('master')) return pod;
  }
  throw new Error('there is no master');
}

describe.skipIf(cut === undefined)('the Helm chart', { timeout: 1_800_000 }, () => {
  const dir = temporaryFolder('kubernetes');
  const saved = new Map<string, string>();
  const options = [...OPTIONS, `--values=${join(dir, 'push.json')}`];
  let push: Awaited<ReturnType<typeof pushOfEverything>>;
  let nodes: string[];
  let baseUrl: string;
  let apiKey: string;

  beforeAll(async () => {
    const { items } = JSON.parse(await run('kubectl', 'get', 'nodes', '-o=json')) as { items: Node[] };
    nodes = items.flatMap(({ metadata, spec }) => (spec.taints === undefined ? [metadata.name] : []));
    if (nodes.length < 3) throw new Error(`three nodes without taints are needed, and there are ${nodes.length}`);
    const address = await read(`node ${nodes[0]}`, '.status.addresses[?(@.type=="InternalIP")].address');
    push = await pushOfEverything(await ownAddressTowards(address));
    const { subscriptions, secretFiles } = push;
    writeFileSync(join(dir, 'push.json'), JSON.stringify({ subscriptions, secretFiles, settings: NO_LOCATIONS }));
    await run('helm', 'package', CHART, `--destination=${dir}`);
    const [version] = /(?<=^version: ).*/m.exec(await run('helm', 'show', 'chart', CHART)) ?? [];
    await run(
      'helm',
      'install',
      'items',
      join(dir, `item-integration-${version}.tgz`),
      '--create-namespace',
      ...options,
    );
    baseUrl = `http://${address}:${await read('service items-nginx', '.spec.ports[0].nodePort')}`;
    apiKey = Buffer.from(await read('secret items-clients', '.data.first'), 'base64').toString();
  });
  afterAll(async () => {
    await run('helm', 'uninstall', 'items', '--namespace=items-test');
    await run('kubectl', 'delete', 'namespace', 'items-test');
    await push.stop();
  });

  async function claimSharedVolume(name: string): Promise<void> {
    const resources = { requests: { storage: '1Gi' } };
    const spec = { accessModes: ['ReadWriteMany'], storageClassName: sharedClass, resources };
    const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name }, spec };
    writeFileSync(join(dir, 'claim.json'), JSON.stringify(claim));
    await kubectl('apply', `--filename=${join(dir, 'claim.json')}`);
  }

  /** Saves items meanwhile. Returns how often clients had to repeat a request, by status or "no response". */
  async function repeatsDuring(label: string, work: () => Promise<void>): Promise<Record<string, number>> {
    const repeats: Record<string, number> = {};
    const count = (reason: string | number): void => void (repeats[reason] = (repeats[reason] ?? 0) + 1);
    const client = new ItemsClient({
      baseUrl,
      apiKey,
      retry: { deadlineMs: 240_000 },
      async fetch(...request) {
        const response = await fetch(...request).catch((error: unknown) => {
          count('no response');
          throw error;
        });
        if (!response.ok) count(response.status);
        return response;
      },
    });
    const before = saved.size;
    const end = new AbortController();
    const clients = Array.from({ length: 6 }, async (_, i) => {
      for (let n = 0; !end.signal.aborted; n++) {
        const content = `${label} ${i} ${n}`;
        const { kind, item } = await client.save(content);
        expect(kind).not.toBe('duplicate');
        saved.set(content, item.id);
      }
    });
    const saves = async (): Promise<void> => {
      const least = saved.size + 50;
      await waitFor(() => saved.size > least, { what: 'nothing is saved' });
    };
    await Promise.race([Promise.all(clients), saves().then(work).then(saves)]).finally(() => end.abort());
    await Promise.all(clients);
    console.log(`${label}: ${saved.size - before} saved, repeated: ${JSON.stringify(repeats)}`);
    return repeats;
  }

  test('deleting the Redis master and one pod of each Deployment causes no error', async () => {
    const repeats = await repeatsDuring('deleted', async () => {
      await kubectl('delete', 'pod', await master());
      for (const part of ['api', 'nginx', 'keeper', 'push']) {
        const name = await read(`pods --selector=app.kubernetes.io/name=items-${part}`, '.items[0].metadata.name');
        await kubectl('delete', 'pod', name);
      }
      await allReady();
    });
    expect(errorsIn(repeats)).toEqual([]);
  });

  test('draining each node causes no error', async () => {
    const repeats = await repeatsDuring('drained', async () => {
      for (const node of nodes) {
        await run('kubectl', 'drain', node, '--ignore-daemonsets', '--delete-emptydir-data', '--timeout=10m');
        await run('kubectl', 'uncordon', node);
        await allReady();
      }
    });
    expect(errorsIn(repeats)).toEqual([]);
  });

  test('an update that replaces every pod causes no error', async () => {
    const repeats = await repeatsDuring('updated', async () => {
      const change = { dnsConfig: { options: [{ name: 'ndots', value: '2' }] } };
      await run('helm', 'upgrade', 'items', CHART, ...options, `--set-json=pod=${JSON.stringify(change)}`);
    });
    expect(errorsIn(repeats)).toEqual([]);
  });

  test('after a power cut of the node with the master, clients only wait', async () => {
    // Clients connect to the first node.
    await waitFor(
      async () => {
        const node = await read(`pod ${await master()}`, '.spec.nodeName');
        if (node !== nodes[0]) return true;
        await kubectl('delete', 'pod', await master());
        return false;
      },
      { what: 'the master stays on the first node' },
    );
    await allReady();
    const node = await read(`pod ${await master()}`, '.spec.nodeName');
    const repeats = await repeatsDuring('cut', async () => {
      await run('sh', '-c', `${cut} ${node}`);
      await run('kubectl', 'wait', `node/${node}`, '--for=condition=Ready=Unknown', '--timeout=10m');
      const before = saved.size;
      await waitFor(() => saved.size > before + 50, { what: 'nothing is saved without the node' });
      await run('sh', '-c', `${boot} ${node}`);
      await run('kubectl', 'wait', `node/${node}`, '--for=condition=Ready', '--timeout=10m');
      await allReady();
    });
    expect(errorsIn(repeats).filter((reason) => !['502', '503', '504'].includes(reason))).toEqual([]);
  });

  test('load adds instances', async ({ onTestFinished }) => {
    const replicas = await read('deployment items-api', '.spec.replicas');
    // Helm 4 refuses later upgrades that would overwrite the autoscaler's number.
    onTestFinished(async () => {
      await kubectl('delete', 'horizontalpodautoscaler', 'items-api');
      await kubectl('scale', 'deployment/items-api', `--replicas=${replicas}`);
    });
    await run(
      'helm',
      'upgrade',
      'items',
      CHART,
      ...options,
      '--reuse-values',
      '--set=autoscaling.enabled=true,autoscaling.cpu=20m',
    );
    const repeats = await repeatsDuring('scaled', async () => {
      await waitFor(async () => Number(await read('deployment items-api', '.status.readyReplicas')) > 2, {
        what: 'there are no more instances',
      });
    });
    expect(errorsIn(repeats)).toEqual([]);
  });

  test('every acknowledged item is stored once', async () => {
    const client = new ItemsClient({ baseUrl, apiKey });
    const stored = new Map<unknown, string[]>();
    for await (const { items } of client.list()) {
      for (const { id, content } of items) stored.set(content, [...(stored.get(content) ?? []), id]);
    }
    expect(saved.size).toBeGreaterThan(500);
    expect(stored).toEqual(new Map([...saved].map(([content, id]) => [content, [id]])));
  });

  test('an erased item leaves the files of all nodes after a request for a rewrite', async () => {
    const client = new ItemsClient({ baseUrl, apiKey });
    const text = 'erased@example.com';
    const search = `grep -rlF ${text} /data || true`;
    const filesWithText = () =>
      Promise.all([0, 1, 2].map((n) => kubectl('exec', `items-redis-${n}`, '-c', 'redis', '--', 'sh', '-c', search)));
    await client.delete((await client.save(text)).item.id);
    expect(await filesWithText()).not.toContain('');
    const { at } = await client.erasureStatus();
    await expect
      .poll(async () => Date.parse((await client.erasureStatus()).checkedAt))
      .toBeGreaterThan(Date.parse(at) + CLOCK_MARGIN_MS);
    await kubectl('exec', 'items-redis-0', '-c', 'redis', '--', 'sh', '/ops/redis/rewrite.sh', 'request');
    await waitFor(async () => (await client.erasureStatus({ at })).isComplete, {
      what: 'the receipt is not complete',
      everyMs: 1_000,
    });
    expect(await filesWithText()).toEqual(['', '', '']);
  });

  test.skipIf(sharedClass === undefined)('without Redis, old and new pods hold webhooks', async () => {
    await claimSharedVolume('holding');
    const setupKey = await read('secret items-setup', '.data.key');
    const holding = 'holdingClaim=holding,settings.HOLD_URL=/holding';
    await run('helm', 'upgrade', 'items', CHART, ...options, '--reset-values', `--set=${holding}`);
    await allReady();
    expect(await read('secret items-setup', '.data.key')).toBe(setupKey);
    const client = new ItemsClient({ baseUrl, apiKey });
    await client.setup.put('sources', 'code', { verify: { scheme: 'github' } });
    await client.setup.setSecrets('sources', 'code', { secrets: [SECRET] });
    const instances = async (): Promise<string[]> =>
      (await read('pods --selector=app.kubernetes.io/name=items-api', '.items[*].metadata.name')).split(' ');
    const untilEachAccepts = () =>
      waitFor(
        async () => {
          const logs = await Promise.all((await instances()).map((pod) => kubectl('logs', pod).catch(() => '')));
          return logs.every((log) => /"route":"\/v1\/sources\/.*"status":20[01]/.test(log));
        },
        { what: 'an instance gets no webhook', everyMs: 1_000 },
      );
    await waitFor(async () => (await postWebhook(baseUrl, 'first')) === 201, { what: 'the source does not work' });

    const statuses = new Map([['first', 201]]);
    const end = new AbortController();
    const sending = (async () => {
      for (let n = 0; !end.signal.aborted; n++) {
        const [status] = await Promise.all([postWebhook(baseUrl, `event-${n}`), sleep(100)]);
        statuses.set(`event-${n}`, status);
      }
    })();
    try {
      await kubectl('scale', 'statefulset/items-redis', '--replicas=0');
      const isNoneReady = async () => (await read('deployment items-api', '.status.readyReplicas')) === '';
      await waitFor(isNoneReady, { what: 'instances stay ready', everyMs: 1_000 });
      await kubectl('rollout', 'restart', 'deployment/items-nginx');
      // In turn, because DNS can name a new pod 30 s late.
      for (const pod of await instances()) {
        await kubectl('delete', 'pod', pod);
        await untilEachAccepts();
      }
      await kubectl('rollout', 'status', 'deployment/items-nginx', '--timeout=10m');
      expect(await isNoneReady()).toBe(true);
      await kubectl('scale', 'statefulset/items-redis', '--replicas=3');
      await allReady();
    } finally {
      end.abort();
      await sending;
    }

    console.log(`held: ${[...statuses.values()].filter((status) => status === 200).length} of ${statuses.size}`);
    expect([...statuses].filter(([, status]) => status !== 200 && status !== 201)).toEqual([]);
    const storedIds = async (): Promise<string[]> => {
      const items = (await Array.fromAsync(client.list())).flatMap((page) => page.items);
      return items.flatMap(({ source, content }) => (source === 'code' ? (content as { id: string }).id : []));
    };
    await waitFor(async () => (await storedIds()).length >= statuses.size, { what: 'they are not saved' });
    expect((await storedIds()).toSorted()).toEqual([...statuses.keys()].toSorted());
  });

  test.skipIf(sharedClass === undefined)(
    'two archivers share a volume, also when their pods are replaced',
    async () => {
      await claimSharedVolume('archive');
      const archive = 'archiveClaim=archive,settings.ARCHIVE_URL=/archive,holdingClaim=,settings.HOLD_URL=none';
      await run('helm', 'upgrade', 'items', CHART, ...options, '--reuse-values', `--set=${archive}`);
      const archivers = 'deployment/items-archiver';
      const repeats = await repeatsDuring('archived', async () => {
        await kubectl('scale', archivers, '--replicas=2');
        await kubectl('rollout', 'status', archivers, '--timeout=10m');
        await kubectl('delete', 'pods', '--selector=app.kubernetes.io/name=items-archiver');
        await kubectl('rollout', 'status', archivers, '--timeout=10m');
      });
      expect(errorsIn(repeats)).toEqual([]);
      const notArchived = async (): Promise<string[]> => {
        const copy = join(dir, randomUUID());
        const pod = await read('pods --selector=app.kubernetes.io/name=items-archiver', '.items[0].metadata.name');
        await kubectl('cp', `${pod}:/archive`, copy);
        const ids = new Set(new ArchiveReader(copy).read().flatMap(({ entries }) => entries.map(({ id }) => id)));
        return [...saved.values()].filter((id) => !ids.has(id));
      };
      await expect.poll(notArchived, { interval: 3_000 }).toEqual([]);
      const verdict = await kubectl('exec', archivers, '--', 'node', 'src/archiver/command.ts', 'verify');
      expect(verdict).toContain('The archive is whole.');
    },
  );

  test('every acknowledged item was pushed', async () => {
    await expect.poll(() => push.missingOf([...saved.values()])).toEqual([]);
  });
});
