// Compose with REDIS_URL: no Redis of its own, and no alert that nobody can end.
import { expect, test } from 'vitest';
import { waitFor } from '../../stack/wait.ts';
import { defineStack, needDocker, valuesOf } from '../support/compose.ts';
import { statusOfPost } from '../support/http-load.ts';

needDocker();
const stack = await defineStack({
  env: {
    REDIS_URL: 'redis://default:secret@provider:6379',
    ARCHIVE: 'none',
    INSTANCES: '1',
    COMPOSE_FILE: 'docker-compose.yml:docker-compose.override.yml:test/support/provider.yml',
  },
});

async function alerts(): Promise<string[]> {
  const found = await valuesOf(stack.prometheusUrl, 'ALERTS{alertname!~"DiskFills|EventLoopLags|Latency.*"}');
  return found.map(({ metric }) => metric['alertname'] ?? '').toSorted();
}

/** Pending alerts count too. */
const isDataLostAlone = async (): Promise<boolean> => (await alerts()).join() === 'DataLost,Watchdog';

test(
  'it saves without a Redis of its own, and alerts only when the data vanishes',
  { timeout: 1_200_000 },
  async () => {
    await stack.compose('up', '--build', '--wait');
    const running = await stack.compose('ps', '--services', '--status', 'running');
    expect(running).not.toMatch(/redis|sentinel|keeper/);
    expect([await statusOfPost(stack.url, 'one'), await statusOfPost(stack.url, 'one')]).toEqual([201, 409]);

    await waitFor(async () => (await alerts()).includes('Watchdog'), { what: 'the alerts did not begin' });
    await stack.compose('restart', 'provider');
    await waitFor(isDataLostAlone, { what: 'DataLost was not the only alert' }).catch(async (error: Error) => {
      throw new Error(`${error.message}: ${(await alerts()).join()}`);
    });
  },
);
