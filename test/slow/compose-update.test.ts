// docs/operations.md word for word with real compose: update, go back and update again, under load and with a subscription.
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { SOURCES } from '../../stack/events.ts';
import { waitFor } from '../../stack/wait.ts';
import { needDocker } from '../support/compose.ts';
import { commandsOf, commitOf, operatorsClone, VERSIONS } from '../support/operator.ts';
import { steadyConsumer, steadySender } from '../support/steady-senders.ts';

needDocker();

const UPDATE = commandsOf('operations.md', 'Update with the script');
const [LAST = ''] = VERSIONS;
const restartsIn = (output: string): number => output.match(/^restart-redis: restarting/gm)?.length ?? 0;
/** Until the next release, a commit has the version number of the last one. */
const RUNNING_VERSIONS = `for id in $(docker compose ps -q api); do
  docker exec $id cat package.json COMMIT
done`;
/** A line for each Redis node and Sentinel, which changes with its image, its settings and the files that it reads. */
const REDIS_DEFINITIONS = `files=$(sh ops/redis/version.sh)
docker compose config --hash '*' | sed -nE "s/^(redis|sentinel)-[0-9] .*/& $files/p"`;

test('from the last release and back', { timeout: 3_600_000 }, async ({ skip }) => {
  const commit = commitOf(LAST) ?? skip(`the git history does not have ${LAST}`);
  const { run, attempt, write, url } = await operatorsClone({ LOG_LEVEL: 'warn', MONITORING: '0' }, commit);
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

  const fenceOf = () =>
    run('docker compose run --rm -T --no-deps operator sh /ops/redis/cli.sh redis-1:6379 acl users');

  // The scripts of the older release begin it.
  const acknowledged = sender.ids.length;
  await step('./items update\n');
  await expectDelivered();
  await expect.poll(fenceOf).toMatch(/^fence\/holds\//m);
  const drill = await run('./items restore backups --drill');
  const restored = Number(/brings back ([\d,]+) item/.exec(drill)?.[1]?.replaceAll(',', ''));
  expect(restored, drill).toBeGreaterThan(acknowledged);
  expect(await runningVersions()).not.toBe(older);
  // A rollback keeps the minor version of Redis, and takes the patch of its release.
  const redisImages = () => run('docker compose ps --format "{{.Image}}" | grep ^redis: | sort -u | cut -d . -f 1-2');
  const newerRedis = await redisImages();

  await step(`${commandsOf('operations.md', 'Roll back').trimEnd()} ${LAST}\n`);
  expect(await runningVersions()).toBe(older);
  expect(await redisImages()).toBe(newerRedis);
  // The push workers that the update has started go on, with the older version.
  expect(await run('docker compose exec -T push cat COMMIT')).toContain(commit.slice(0, 7));
  await expectDelivered();

  await step(UPDATE);
  await expect.poll(fenceOf).toMatch(/^fence\/holds\//m);
  await sender.stop();
  await expectDelivered();
  await consumer.stop();
  expect(restartsIn(await run('sh ops/compose/restart-redis.sh --changed'))).toBe(0);

  // A busy machine can be too slow for the sender, which then repeats the event. Its last one may lack a response.
  expect(sender.failures.filter((status) => ![0, 502, 503, 504].includes(status))).toEqual([]);
  expect(sender.doubled).toEqual([]);
  const stored: string[] = [];
  for await (const { items } of new ItemsClient({ baseUrl: url }).list()) stored.push(...items.map(({ id }) => id));
  expect(sender.ids.filter((id) => !stored.includes(id))).toEqual([]);
  expect(stored.length).toBeLessThanOrEqual(sender.ids.length + 1);
  console.log(`${stored.length} items, ${consumer.ids.length} deliveries`);

  const state = (): Promise<string> => run('git rev-parse HEAD; docker compose ps --quiet | sort; ls backups');
  const before = await state();
  expect(await attempt(`./items update --back ${VERSIONS.at(-1)}`)).toEqual({
    isSuccess: false,
    output: expect.stringMatching(/only to the previous release[^]*nothing was changed/) as string,
  });
  expect(await state()).toBe(before);
});
