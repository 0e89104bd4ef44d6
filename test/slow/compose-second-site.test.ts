// Two small sites with Compose and buckets, by the commands of docs/second-site.md.
import { isIPv4 } from 'node:net';
import { expect, test } from 'vitest';
import { Relay } from '../../stack/relay.ts';
import { waitFor } from '../../stack/wait.ts';
import { needDocker } from '../support/compose.ts';
import { HAS_GARAGE, openGarage } from '../support/garage.ts';
import { commandsOf, operatorsClone } from '../support/operator.ts';
import { postJson } from '../support/steady-senders.ts';

needDocker();
const block = (heading: string, number = 0): string => commandsOf('second-site.md', heading, number);
const [COPY_KEY, START] = [block('With Compose'), block('With Compose', 1)];
const [TAKE_OVER, RECOVER] = [block('Take over'), block('Recover')];
const BRIDGE = "docker network inspect bridge --format '{{(index .IPAM.Config 0).Subnet}}'";

type Site = Awaited<ReturnType<typeof operatorsClone>>;

const addSettings = (site: Site, settings: Readonly<Record<string, string>>): Promise<string> =>
  site.run(
    Object.entries(settings)
      .map(([name, value]) => `echo ${name}=${value} >>.env`)
      .join('\n'),
  );

async function whyRefused(site: Site): Promise<string> {
  expect((await site.attempt(START)).isSuccess).toBe(false);
  return site.run('docker compose logs secrets');
}

async function namesAt({ url }: Site): Promise<string[]> {
  const { items = [] } = (await (await fetch(`${url}/v1/items`)).json()) as { items?: { dedupKey: string }[] };
  return items.map(({ dedupKey }) => dedupKey).toSorted();
}

test.skipIf(!HAS_GARAGE)('a standby takes over from a killed site, and recovers', { timeout: 1_800_000 }, async () => {
  const { ARCHIVE_URL, ...keys } = (await openGarage()).settingsFor('sites');
  const a = await operatorsClone({ ...keys, SMALL: '1', SITE: 'a' });
  const b = await operatorsClone({ ...keys, SMALL: '1', SITE: 'b' });
  const bucket = new URL(ARCHIVE_URL);
  // Containers reach the host at the bridge's gateway. Docker 20.10 can omit it, but it is the subnet's first address.
  const gateway = (await a.run(BRIDGE)).trim().replace(/0\/\d+$/, '1');
  expect(isIPv4(gateway)).toBe(true);
  using relay = await Relay.start(Number(bucket.port), gateway);
  const locations = `http://${gateway}:${relay.port}${bucket.pathname}`;
  const ledger: string[] = [];
  async function send({ url }: Site, id: string) {
    const post = () => postJson(`${url}/v1/sources/shop`, JSON.stringify({ id }));
    const accepted = () => post().then(({ status, body }) => [200, 201].includes(status) && body);
    const answer = await waitFor(accepted, { what: `${id} was not acknowledged` });
    ledger.push(id);
    return answer;
  }

  a.write('keys/sources.json', { sources: { shop: { verify: 'none', dedupKey: 'body:/id' } } });
  await addSettings(a, { HOLD_URL: `${locations}/holding`, ARCHIVE_URL: `${locations}/a` });
  await a.run(START);
  await send(a, 'first');

  expect(await whyRefused(b)).toContain('SITE needs a bucket in HOLD_URL');
  await addSettings(b, {
    HOLD_URL: `${locations}/holding`,
    ARCHIVE_URL: `${locations}/b`,
    STANDBY_OF: `${locations}/a`,
  });
  expect(await whyRefused(b)).toContain('a standby needs the setup.key of the other site');
  await a.run(`${COPY_KEY}cp -pR keys ${b.dir}`);
  await b.run(START);
  expect(await send(b, 'at the standby')).toEqual({ isHeld: true });
  await expect.poll(() => namesAt(a)).toEqual(ledger.toSorted());
  const [dryRun = ''] = TAKE_OVER.split('\n');
  await waitFor(async () => (await b.attempt(dryRun)).isSuccess, { what: 'the standby has no copy' });

  await send(a, 'last');
  await a.run('docker compose kill');
  await send(b, 'during the outage');
  await expect(b.run(dryRun.replace(' archiver ', ' api '))).rejects.toThrow('with the settings of the archiver');
  expect(await b.run(TAKE_OVER)).toMatch(/Nothing was changed[^]*5\. The site b is active/);
  await send(b, 'at the new site');
  await a.run(START);
  expect(await send(a, 'at the old site')).toEqual({ isHeld: true });
  expect(await b.run(RECOVER)).toContain('This site has all that the old site has acknowledged.');
  await expect.poll(() => namesAt(b)).toEqual(ledger.toSorted());
});
