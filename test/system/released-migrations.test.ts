// Kills an instance in the middle of its migration of the data of release 0.3.0. The next one must find all as it was.
import { expect, test } from 'vitest';
import { readConfiguredLedger, settingsOf, startReleasedRedis } from '../support/released/archive.ts';
import { Caller } from '../support/released/caller.ts';
import { expectAllDelivered, expectNewItemsInOrder } from '../support/released/checking-consumer.ts';
import { beforeMigrationCall } from '../support/released/migration-calls.ts';
import { ServiceProcess } from '../support/service-process.ts';

const RELEASE = 'b8304e4';

test('a migration that is killed again and again loses no item of a subscription, and keeps their order', async () => {
  const { subscriptions, apiKeys } = readConfiguredLedger(RELEASE);
  await using redis = await startReleasedRedis(RELEASE);
  const settings = { REDIS_URL: redis.url, ...settingsOf(RELEASE) };
  // Before any order key is corrected, between two pages of that, and when only some partitions are finished.
  for (const [kind, skipped] of [
    ['correct', 0],
    ['index', 1],
    ['endAdoption', 3],
  ] as const) {
    const kill = `if (call.name === 'ordered' && call.kind === '${kind}' && seen++ === ${skipped}) process.kill(process.pid, 'SIGKILL')`;
    const killed = new ServiceProcess(settings, beforeMigrationCall(kill));
    expect(await killed.ended(), killed.stdout).toEqual({ code: null, signal: 'SIGKILL' });
    expect(killed.lines.map(({ msg }) => msg)).not.toContain('ready');
  }

  await using service = new ServiceProcess(settings);
  const url = await service.ready();
  const callerOf = (name: string): Caller => new Caller(url, apiKeys[name]);
  const { ordered, ...others } = subscriptions;
  for (const [name, saved] of Object.entries(others))
    await expectAllDelivered(
      name,
      saved,
      callerOf(saved.caller),
      callerOf(saved.caller === 'worker' ? 'main' : saved.caller),
    );
  await expectNewItemsInOrder(ordered!, callerOf('main'));
});
