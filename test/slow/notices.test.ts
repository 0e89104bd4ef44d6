// `npm run up` with a chat listening, in real time: a wrong secret, a dead handler, a dead Redis, and a rebuild.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { Ports } from '../../stack/ports.ts';
import { ROOT } from '../../stack/root.ts';
import { archiveStack, loseAllData } from '../support/archive-stack.ts';
import { openStack } from '../support/open-stack.ts';
import { startEndpoint } from '../support/push.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const PROMISED = { timeout: 120_000, interval: 500 };
const PATIENT = { timeout: 240_000, interval: 500 };
const ALLOW = ['127.0.0.1'];
const TOKEN = 'the-token-of-the-shop';

async function startUp(flags: readonly string[]) {
  const cwd = temporaryFolder('up');
  const chat = await startEndpoint();
  const dead = await startEndpoint();
  dead[Symbol.dispose]();
  const verify = { scheme: 'token', in: 'header:x-token', secretFile: 'shop.secret' };
  const push = { url: dead.url, as: 'original', allow: ALLOW };
  const files = {
    'shop.secret': TOKEN,
    'slack.url': `${chat.url}/slack`,
    'sources.json': JSON.stringify({
      sources: {
        shop: { verify, hold: false },
        scanned: { verify },
        late: { verify, hold: false },
        orders: { verify, hold: true },
      },
    }),
    'subscriptions.json': JSON.stringify({
      subscriptions: {
        ops: { space: '_service', sources: ['notices'], push: { urlFile: 'slack.url', as: 'slack', allow: ALLOW } },
        monitor: { space: '_service', sources: ['heartbeat'], push: { url: chat.url, as: 'text', allow: ALLOW } },
        erp: { sources: ['orders'], parkAfter: 1, push },
      },
    }),
  };
  mkdirSync(join(cwd, 'keys'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, 'keys', name), text);
  const ports = await Ports.reserve(join(cwd, 'ports.json'));
  const port = await ports.get('up');
  const up = spawn(process.execPath, [join(ROOT, 'stack/up.ts'), '--port', `${port}`, ...flags], { cwd });
  const ended = once(up, 'exit');
  let output = '';
  const signal = (name: string, what: NodeJS.Signals): void => {
    for (const [, pid] of output.matchAll(new RegExp(`^ {2}${name}\\S* +(\\d+)`, 'gm')))
      process.kill(Number(pid), what);
  };
  onTestFinished(async () => {
    signal('redis', 'SIGCONT');
    up.kill();
    await ended;
    chat[Symbol.dispose]();
    await ports[Symbol.asyncDispose]();
  });
  for (const stream of [up.stdout, up.stderr]) stream.on('data', (text: Buffer) => (output += text.toString()));
  await expect.poll(() => output, PATIENT).toContain('Ctrl-C');
  const url = `http://127.0.0.1:${port}`;
  const bodiesAt = (path: string) => chat.received.filter((one) => one.url === path).map(({ body }) => String(body));
  return {
    url,
    signal,
    chatUrl: chat.url,
    bodiesAt,
    heartbeats: () => bodiesAt('/hooks'),
    messages: () => bodiesAt('/hooks/slack').map((body) => (JSON.parse(body) as { text: string }).text),
    post: async (source: string, token: string | null): Promise<number> => {
      const init = {
        method: 'POST',
        headers: token === null ? {} : { 'x-token': token },
        body: `order ${Math.random()}`,
      };
      return (await fetch(`${url}/v1/sources/${source}`, init)).status;
    },
  };
}

test('a wrong secret, a dead handler and a dead Redis are each told once', async () => {
  const { url, post, messages, heartbeats, signal } = await startUp([]);
  const expected: RegExp[] = [];
  /** The chat has these further messages, in any order, and no others. */
  const told = async (options: typeof PROMISED, ...more: RegExp[]): Promise<void> => {
    expected.push(...more);
    const startedMs = performance.now();
    const counts = () => expected.map((pattern) => messages().filter((text) => pattern.test(text)).length);
    await expect
      .poll(() => [counts(), messages()], options)
      .toEqual([expected.map(() => 1), expected.map(() => expect.any(String))]);
    console.log(`after ${Math.round((performance.now() - startedMs) / 1_000)} s:`, messages().slice(-more.length));
  };

  expect([await post('shop', TOKEN), await post('shop', 'wrong'), await post('scanned', null)]).toEqual([
    201, 401, 401,
  ]);
  for (const _ of [1, 2, 3]) expect(await post('orders', TOKEN)).toBe(201);
  await told(
    PROMISED,
    new RegExp(`^Problem: Source shop has rejected.*secret.*\nManual: .*\n${url}/console/sources/shop$`),
    new RegExp(`^Problem: Subscription erp: 3 events are parked.*\nManual: .*\n${url}/console/subscriptions/erp$`),
  );
  expect(heartbeats()[0]).toMatch(/^Heartbeat: /);

  signal('redis', 'SIGSTOP');
  expect([await post('orders', TOKEN), await post('late', 'wrong')]).toEqual([200, 401]);
  await told(
    PROMISED,
    /^Problem: .*Redis does not respond in time/,
    /^Problem: 1 webhook is held/,
    /^Problem: Source late has rejected/,
  );

  signal('redis', 'SIGCONT');
  await expect.poll(() => post('late', TOKEN), PATIENT).toBe(201);
  await expect.poll(() => post('shop', TOKEN), PATIENT).toBe(201);
  await told(
    PATIENT,
    /^Resolved: Redis and the instances are back/,
    /^Resolved: 1 webhook was held/,
    /^Resolved: .*Source shop/,
  );
}, 900_000);

test('the small deployment tells a stored chat of a dead Redis, also if its process starts during the outage', async () => {
  const { url, post, signal, chatUrl, bodiesAt } = await startUp(['--small']);
  const client = new ItemsClient({ baseUrl: url });
  await client.setup.put('subscriptions', 'team', { space: '_service', push: { as: 'discord' } });
  await client.setup.setSecrets('subscriptions', 'team', { url: `${chatUrl}/discord` });
  const messages = () =>
    bodiesAt('/hooks/discord?wait=true').map((body) => (JSON.parse(body) as { content: string }).content);
  await client.testNotice();
  await expect.poll(messages, PROMISED).toEqual([expect.stringContaining(`${url}/console/overview`)]);

  signal('redis', 'SIGSTOP');
  expect(await post('orders', TOKEN)).toBe(200);
  signal('service', 'SIGKILL');
  const away = [
    expect.stringContaining('Redis does not respond in time'),
    expect.stringContaining('1 webhook is held'),
  ];
  await expect.poll(() => messages().slice(1), PROMISED).toEqual(away);
  signal('redis', 'SIGCONT');
  const back = [expect.stringContaining('are back'), expect.stringContaining('1 webhook was held')];
  await expect.poll(() => messages().slice(3), PROMISED).toEqual(expect.arrayContaining(back));
}, 900_000);

test('a rebuild from the archive tells no problem again, and still tells its end', async () => {
  const subscriptions = { ops: { space: '_service' }, billing: {}, shipping: {} };
  const stack = await openStack({ ...archiveStack('64mb', subscriptions), instances: 2 });
  const client = new ItemsClient({ baseUrl: stack.url });
  const { item } = await client.save('an order');
  const parkIn = async (subscription: string): Promise<void> => {
    for await (const delivery of client.subscription(subscription).deliveries()) {
      delivery.park('no currency');
      break;
    }
  };
  await parkIn('billing');
  const told = async (subscription: string): Promise<string[]> => {
    const { events } = await client.events({ subscription: 'ops' });
    const contents = await Promise.all(events.map(async ({ id }) => (await client.get(id))?.content));
    return (contents as { kind: string; name: string; state: string }[])
      .filter(({ kind, name }) => kind === 'items-parked' && name === subscription)
      .map(({ state }) => state);
  };
  await expect.poll(() => told('billing'), PROMISED).toEqual(['open']);
  const toldAtMs = Date.now();
  const archivedUntilMs = async (): Promise<number> => {
    const askedAtMs = Date.now();
    const metrics = await (await fetch(`${stack.archivers[0]!.url}/metrics`)).text();
    return askedAtMs - 1_000 * Number(/^archive_lag_seconds (\S+)$/m.exec(metrics)?.[1]);
  };
  await expect.poll(archivedUntilMs, PATIENT).toBeGreaterThan(toldAtMs);
  await loseAllData(stack.redis);
  await expect.poll(() => client.get(item.id).catch(() => null), PATIENT).not.toBeNull();
  // A problem that seemed new would be told no later than one that begins now.
  await parkIn('shipping');
  await expect.poll(() => told('shipping'), PATIENT).toEqual(['open']);
  await client.subscription('billing').drop([item.id]);
  await expect.poll(() => told('billing'), PATIENT).toEqual(['closed', 'open']);
}, 900_000);
