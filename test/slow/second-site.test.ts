// The drill of docs/second-site.md word for word, with a ledger. Only its variables get other values.
import { execFile, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { Ports } from '../../stack/ports.ts';
import { ROOT } from '../../stack/root.ts';
import { Hopeless, waitFor } from '../../stack/wait.ts';
import { atEnd, opened, spawnForTest } from '../support/ending.ts';
import { EventStream } from '../support/event-stream.ts';
import { HAS_GARAGE, openGarage } from '../support/garage.ts';
import { commandsOf } from '../support/operator.ts';
import { postJson } from '../support/steady-senders.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const SLOW = { timeout: 900_000 };
const block = (heading: string, number = 0): string => commandsOf('second-site.md', heading, number);

type Item = { readonly id: string; readonly content: { readonly id: string } };

function descendantsOf(pid: number): number[] {
  const children = spawnSync('pgrep', ['-P', `${pid}`], { encoding: 'utf8' }).stdout.match(/\d+/g) ?? [];
  return children.map(Number).flatMap((child) => [child, ...descendantsOf(child)]);
}

async function openDrill(bucket: Readonly<Record<string, string>> = {}) {
  const dir = temporaryFolder('drill');
  const ports = await opened(Ports.reserve());
  const [a, b] = [await ports.get('a'), await ports.get('b')];
  const { ARCHIVE_URL: locations, ...keys } = bucket;
  const start = block('Practise a takeover')
    .replace(/PLACES=\S+ WAY=\S+/, (given) =>
      locations === undefined ? given : `PLACES=${locations} WAY=${locations}`,
    )
    .replaceAll('/tmp/drill', join(dir, 'drill'))
    .replace('A=8080 B=8090', `A=${a} B=${b}`);
  const env = { ...process.env, ...keys, PATH: `${dirname(process.execPath)}:${process.env['PATH']}` };
  const argsFor = (commands: string): string[] => ['-ec', start + commands];

  const follow = async (heading: string, number = 0): Promise<string> =>
    (await promisify(execFile)('sh', argsFor(block(heading, number)), { cwd: ROOT, env })).stdout;

  /** Resolves when the site runs. */
  async function terminal(heading: string) {
    const shell = spawnForTest('sh', argsFor(block(heading)), { cwd: ROOT, env, stdio: ['ignore', 'pipe', 'pipe'] });
    const [pid, closed] = [shell.pid as number, once(shell, 'close')];
    let output = '';
    for (const stream of [shell.stdout, shell.stderr]) stream?.on('data', (data: Buffer) => (output += String(data)));
    const end = async (signal: 'SIGINT' | 'SIGKILL'): Promise<void> => {
      if (shell.exitCode !== null || shell.signalCode !== null) return;
      for (const one of signal === 'SIGKILL' ? [pid, ...descendantsOf(pid)] : [-pid])
        spawnSync('kill', ['-s', signal.slice(3), '--', `${one}`]);
      await closed;
    };
    atEnd(() => end('SIGKILL'));
    await waitFor(
      () => {
        if (shell.exitCode !== null) throw new Hopeless(output);
        return output.includes('curl ');
      },
      { what: `"${heading}" did not start a site` },
    );
    return { end };
  }

  /** The names of the events and items that got a 2xx, and were not erased. */
  const ledger = new Set<string>();
  async function send(url: string, name: string, path = '/v1/sources/shop'): Promise<string | undefined> {
    const body = JSON.stringify(path === '/v1/items' ? { content: { id: name } } : { id: name });
    const accepted = async () => {
      const answer = await postJson(url + path, body);
      return answer.status >= 200 && answer.status < 300 && answer;
    };
    const answer = await waitFor(accepted, { what: `${name} was not acknowledged` });
    ledger.add(name);
    return answer.body?.id;
  }
  return { a: `http://127.0.0.1:${a}`, b: `http://127.0.0.1:${b}`, follow, terminal, ledger, send };
}

const itemsAt = async (url: string): Promise<Item[]> =>
  ((await (await fetch(`${url}/v1/items?limit=100`)).json()) as { items?: Item[] }).items ?? [];
const namesAt = async (url: string): Promise<string[]> =>
  (await itemsAt(url)).map(({ content }) => content.id).toSorted();
const roleAt = async (url: string): Promise<unknown> =>
  ((await (await fetch(`${url}/readyz`)).json()) as { site?: { role: string } }).site?.role;

/** From the status page, because without API keys, a site that has not been active since its start opens no console. */
async function siteProblemsAt(url: string): Promise<string> {
  await using stream = await EventStream.open(`${url}/status/events`);
  const snapshot = await stream.nextItem<{ openProblems: { kind: string; text: string }[] }>();
  if (snapshot === null) throw new Error(`The status page answered ${stream.response.statusCode}.`);
  const { openProblems } = snapshot;
  return openProblems.flatMap(({ kind, text }) => (['site', 'standby-lag'].includes(kind) ? text : [])).join('\n');
}

async function startBoth({ a, b, follow, terminal, ledger }: Awaited<ReturnType<typeof openDrill>>) {
  await follow('Prepare');
  const first = await terminal('Start the first site');
  const second = await terminal('Start the standby');
  const output = await follow('Send events');
  expect(output).toMatch(/\{"isHeld":true\}.*"role":"standby"/);
  for (const name of ['first', 'second']) ledger.add(name);
  await expect.poll(() => namesAt(a)).toEqual(['first', 'second']);
  const refused = await fetch(`${b}/v1/items`);
  expect([refused.status, await refused.text()]).toEqual([503, expect.stringContaining('this site is a standby')]);
  return { first, second };
}

test.skipIf(!HAS_GARAGE)('with a bucket: the first site is killed, recovered, and active again', SLOW, async () => {
  const drill = await openDrill((await openGarage()).settingsFor('drill'));
  const { a, b, follow, terminal, ledger, send } = drill;
  const { first, second } = await startBoth(drill);
  await send(a, 'last webhook');
  await send(a, 'last item', '/v1/items');
  await first.end('SIGKILL');
  await send(b, 'during the outage');

  expect(await follow('Let the standby take over')).toMatch(
    /will be missing[^]*Nothing was changed[^]*5\. The site b is active/,
  );
  await send(b, 'at the new site', '/v1/items');
  await expect.poll(() => siteProblemsAt(b)).toContain('run "archive recover" at b');
  const returned = await terminal('Start the first site');
  expect(await roleAt(a)).toBe('stepped-down');
  await send(a, 'at the old site');
  expect(await follow('Recover the last items', 1)).toContain('This site has all that the old site has acknowledged.');
  await expect.poll(() => namesAt(b)).toEqual([...ledger].toSorted());
  await expect.poll(() => siteProblemsAt(b)).toBe('');
  await expect.poll(() => siteProblemsAt(a)).toContain('It can be emptied');

  await returned.end('SIGINT');
  await terminal('Return to the first site');
  await send(b, 'before going back', '/v1/items');
  const before = await itemsAt(b);
  expect(await follow('Return to the first site', 1)).toMatch(
    /2\. The old site has stepped down[^]*nothing to recover[^]*Recovered items: 0\./,
  );
  await expect.poll(() => itemsAt(a)).toEqual(before);
  expect([await roleAt(a), await roleAt(b)]).toEqual(['active', 'stepped-down']);

  await second.end('SIGINT');
  await terminal('Make the second site the standby again');
  await send(b, 'at the standby again');
  await expect.poll(() => namesAt(a)).toEqual([...ledger].toSorted());
  expect(await roleAt(b)).toBe('standby');
  for (const url of [a, b]) await expect.poll(() => siteProblemsAt(url)).toBe('');
});

test('with folders: the first site is only cut off, and goes on acknowledging', SLOW, async () => {
  const drill = await openDrill();
  const { a, b, follow, ledger, send } = drill;
  await startBoth(drill);
  const erased = await send(a, 'erased later', '/v1/items');
  await follow('Lose the first site');
  expect(await follow('Let the standby take over')).toContain('2. The old site has not handed over.');
  for (const url of [a, b]) await send(url, 'at both');
  await send(a, 'late webhook');
  await send(a, 'late item', '/v1/items');
  await expect.poll(async () => (await fetch(`${a}/v1/items/${erased}`, { method: 'DELETE' })).status).toBe(204);
  ledger.delete('erased later');
  expect([await roleAt(a), await roleAt(b)]).toEqual(['active', 'active']);
  await expect.poll(() => siteProblemsAt(a)).toContain('would not notice a takeover');
  expect(await (await fetch(`${a}/readyz`)).json()).toMatchObject({ site: { seesClaims: false } });

  await follow('Recover the last items');
  expect(await follow('Recover the last items', 1)).toContain('Recovered items: 2.');
  await expect.poll(() => namesAt(b)).toEqual([...ledger].toSorted());
  const pull = await postJson(`${a}/v1/subscriptions/all/pull`, '{}');
  expect(pull).toMatchObject({ status: 503, body: { detail: expect.stringContaining('another site has taken over') } });
});
