// Which connections behind REDIS_URL start again, while they connect, ask for their node, and close.
import { EventEmitter } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import { expect, test, vi } from 'vitest';
import { UrlConnections } from '../../../../src/redis/masters/url-connections.ts';

function start() {
  const onClosed = vi.fn<() => void>();
  const connections = new UrlConnections(onClosed);
  const client = Object.assign(new EventEmitter(), { status: 'ready', disconnect: vi.fn<() => void>() });
  connections.add(client as unknown as Redis);
  /** Gives the client a new socket. Returns the function that lets its node answer INFO. */
  function connect() {
    const { promise, resolve } = Promise.withResolvers<string>();
    Object.assign(client, { stream: {}, info: () => promise }).emit('ready');
    return (nodeId: string) => (resolve(`run_id:${nodeId}`), setImmediate());
  }
  return { connections, client, onClosed, connect };
}

test('a connection stays until its node has said who it is', async () => {
  const { connections, client, connect } = start();
  const answer = connect();
  connections.follow('new');
  expect(client.disconnect).not.toHaveBeenCalled();
  await answer('former');
  connections.follow('new');
  expect(client.disconnect).toHaveBeenCalledOnce();
});

test.each(['known', ''])(
  'a connection leads to the node %j from its reply until it is told to reconnect',
  async (id) => {
    const { connections, client, connect } = start();
    const nodeId = () => connections.nodeIdOf(client as unknown as Redis);
    const answer = connect();
    expect(nodeId()).toBeNull();
    await answer(id);
    expect(nodeId()).toBe(id);
    connections.reconnectAll();
    expect(nodeId()).toBeNull();
  },
);

test('a late reply on an earlier socket does not count for the current one', async () => {
  const { connections, client, connect } = start();
  const answerEarlier = connect();
  await connect()('new');
  await answerEarlier('former');
  connections.follow('new');
  expect(client.disconnect).not.toHaveBeenCalled();
});

test('an end that was asked for is not reported, or connections would restart each other for ever', async () => {
  const { connections, client, onClosed, connect } = start();
  const answer = connect();
  connections.reconnectAll();
  await answer('former');
  client.emit('close');
  expect(onClosed).not.toHaveBeenCalled();
});
