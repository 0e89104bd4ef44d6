// Connections reconnect after a failover, whatever they were doing.
import { expect, inject, test } from 'vitest';
import { askRedis } from '../../stack/ask-redis.ts';
import { connect, leave } from '../../src/redis/connection/connect.ts';
import { nodeIn } from '../../src/redis/connection/connection-options.ts';
import { waitFor } from '../../stack/wait.ts';
import {
  accessTo,
  command,
  confirmed,
  openTestStore,
  recordingObservers,
  redisAtMaster,
} from '../support/open-store.ts';
import { failOver, ownSentinelDeployment } from '../support/own-redis.ts';

/** A client of the master at this address. */
const clientOf = (address: () => string | null) =>
  connect('commit', nodeIn(accessTo(inject('sentinels')), address), 60_000, recordingObservers([]));

async function masterAddress(): Promise<string> {
  const { stream } = await redisAtMaster();
  return `${stream.remoteAddress}:${stream.remotePort}`;
}

test('a client connects as soon as its master is known', async () => {
  let address: string | null = null;
  const client = clientOf(() => address);
  const known = await masterAddress();
  expect(client.status).toBe('connecting');
  address = known;
  await waitFor(() => client.status === 'ready', { what: 'the client did not connect' });
  expect(await client.ping()).toBe('PONG');
  await leave([client], 1_000);
});

test('a closed client does not reconnect', async () => {
  const address = await masterAddress();
  const client = clientOf(() => address);
  await waitFor(() => client.status === 'ready', { what: 'the client did not connect' });
  let reconnects = 0;
  client.on('connecting', () => reconnects++);
  await leave([client], 1_000);
  await waitFor(() => client.status === 'end', { what: 'the connection was not closed' });
  await expect(client.ping()).rejects.toThrow('Connection is closed');
  expect(reconnects).toBe(0);
});

test('a planned failover leaves no connection at the former master', async () => {
  await using own = await ownSentinelDeployment({ downAfterMs: 60_000 });
  await using store = await openTestStore({ access: accessTo(own.sentinels), ackTimeoutMs: 300 });
  const before = await own.masterNode();
  await failOver(own, before);
  await waitFor(
    async () => {
      const clients = String(await askRedis(before, ['CLIENT', 'LIST', 'TYPE', 'normal']));
      return !/name=items-(commit|redlock|command|read|feed)/.test(clients);
    },
    { what: 'the connections did not leave the former master' },
  );
  expect(await confirmed(store, [command('after the switchover')])).toHaveLength(1);
});
