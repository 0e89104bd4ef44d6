// docs/update.md word for word with real compose: update, go back and update again, under load and with a subscription.
import { expect } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { isOlder } from '../../src/node-version.ts';
import { SOURCES } from '../../stack/events.ts';
import { waitFor } from '../../stack/wait.ts';
import { commandsOf, commitOf, operatorsClone } from './operator.ts';
import { postJson, steadyConsumer, steadySender } from './steady-senders.ts';

const UPDATE = commandsOf('update.md', 'Update with the script');
const backTo = (version: string): string => commandsOf('update.md', 'Roll back').replace(/[\d.]+$/m, version);
const restartsIn = (output: string): number => output.match(/^restart-redis: restarting/gm)?.length ?? 0;
/** Until the next release, a commit has the version number of the last one. Releases up to 0.5.0 have no file COMMIT. */
const RUNNING_VERSIONS = `for id in $(docker compose ps -q api); do
  docker exec $id sh -ec 'cat package.json; [ ! -e COMMIT ] || cat COMMIT'
done`;
/** A line for each Redis node and Sentinel, which changes with its image, its settings and the files that it reads. */
const REDIS_DEFINITIONS = `files=$([ ! -e ops/redis/version.sh ] || sh ops/redis/version.sh)
docker compose config --hash '*' | sed -nE "s/^(redis|sentinel)-[0-9] .*/& $files/p"`;

/** Each release takes a quarter of an hour or more. */
export const UPDATE_TIMEOUT_MS = 3_600_000;

export async function expectUpdateFrom(from: string, skip: (note: string) => never): Promise<void> {
  // 0.2.0 has no subscriptions and no MONITORING.
  const settings = from === '0.2.0' ? {} : { MONITORING: '0' };
  const commit = commitOf(from) ?? skip(`the git history does not have ${from}`);
  const { run, attempt, write, url } = await operatorsClone({ LOG_LEVEL: 'warn', ...settings }, commit);
  write('keys/sources.json', { sources: SOURCES });
  write('keys/subscriptions.json', { subscriptions: { all: { from: 'beginning' } } });
  await run('docker compose up --wait');
  const sender = steadySender(url);
  const consumer = steadyConsumer(url, 'all');
  const runningVersions = () => run(RUNNING_VERSIONS);
  const redisDefinitions = async () => new Set((await run(REDIS_DEFINITIONS)).trim().split('\n'));
  const older = await runningVersions();

  async function step(commands: string): Promise<void> {
    const defined = await redisDefinitions();
    expect(defined.size).toBe(6);
    const [startMs, saved, failed] = [performance.now(), sender.ids.length, sender.failures.length];
    const output = await run(commands);
    const seconds = Math.round((performance.now() - startMs) / 1_000);
    const failures = sender.failures.slice(failed).join(' ') || 'none';
    console.log(
      `${commands}${seconds} s, ${restartsIn(output)} restarts, ${sender.ids.length - saved} events; failed requests: ${failures}`,
    );
    expect(sender.ids.length).toBeGreaterThan(saved);
    expect(output).not.toMatch(/Cannot be undone: Redis|were not deleted/);
    expect(restartsIn(output), output).toBe((await redisDefinitions()).difference(defined).size);
  }
  async function expectDelivered(): Promise<void> {
    const wanted = [...sender.ids];
    await waitFor(() => new Set(consumer.ids).isSupersetOf(new Set(wanted)), { what: 'not all were delivered' });
  }

  // The scripts of the older release begin it. Those up to 0.5.0 have no ./items.
  const acknowledged = sender.ids.length;
  await step(from.startsWith('0.') ? UPDATE : './items update\n');
  await expectDelivered();
  // Earlier releases have no archive, which a drill needs.
  if (!/^0\.[123]\./.test(from)) {
    const drill = await run('./items restore backups --drill');
    expect(Number(/brings back ([\d,]+) item/.exec(drill)?.[1]?.replaceAll(',', '')), drill).toBeGreaterThan(
      acknowledged,
    );
  }
  expect(await runningVersions()).not.toBe(older);
  // From 1.1.0 on, a rollback keeps the minor version of Redis, and takes the patch of its release.
  const numbers = isOlder(from, '1.1.0') ? 3 : 2;
  const redisImages = () =>
    run(`docker compose ps --format "{{.Image}}" | grep ^redis: | sort -u | cut -d . -f 1-${numbers}`);
  const newerRedis = await redisImages();

  await step(from.startsWith('0.') ? backTo(from) : `./items update ${from}\n`);
  expect(await runningVersions()).toBe(older);
  expect(await redisImages()).toBe(newerRedis);
  if (from !== '0.2.0') await expectDelivered();

  await step(UPDATE);
  await sender.stop();
  await expectDelivered();
  await consumer.stop();
  expect(restartsIn(await run('sh ops/compose/restart-redis.sh --changed'))).toBe(0);
  expect(await run('ls; cat .env')).not.toContain('kept-redis');

  // A busy machine can be too slow for the sender, which then repeats the event. Its last one may lack a response.
  expect(sender.failures.filter((status) => ![0, 502, 503, 504].includes(status))).toEqual([]);
  expect(sender.doubled).toEqual([]);
  const stored: string[] = [];
  for await (const { items } of new ItemsClient({ baseUrl: url }).list()) stored.push(...items.map(({ id }) => id));
  expect(sender.ids.filter((id) => !stored.includes(id))).toEqual([]);
  expect(stored.length).toBeLessThanOrEqual(sender.ids.length + 1);
  console.log(`${stored.length} items, ${consumer.ids.length} deliveries`);

  // The source is removed again, so only the data shows that there was a space.
  write('keys/sources.json', { sources: { private: { verify: 'none', space: 'acme' } } });
  await waitFor(async () => (await postJson(`${url}/v1/sources/private`, '{}')).status === 201, { what: 'no save' });
  write('keys/sources.json', { sources: SOURCES });
  const state = (): Promise<string> => run('git rev-parse HEAD; docker compose ps --quiet | sort; ls backups');
  const before = await state();
  expect(await attempt(backTo('0.2.0'))).toEqual({
    isSuccess: false,
    output: expect.stringMatching(/would show the items of the space "acme"[^]*nothing was changed/) as string,
  });
  expect(await state()).toBe(before);
}
