// Uses everything while items move between Redis servers: saves, idempotency keys, erasures and the feed.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { expect } from 'vitest';
import type { RedisCluster } from '../../stack/redis-cluster.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import type { RedisServers } from '../../stack/redis-servers.ts';
import { loginSettings } from '../../stack/secrets.ts';
import { waitFor } from '../../stack/wait.ts';
import { spawnForTest } from './ending.ts';
import { FeedConsumer } from './feed-consumer.ts';
import {
  expectStoredOnce,
  inParallel,
  listAll,
  newCounter,
  post,
  statusOfPost,
  type Counter,
  expectUnnoticed,
} from './http-load.ts';

const expectNone = (wrong: readonly string[]): void => expect(wrong).toEqual([]);

export class CheckedLoad {
  readonly #url: string;
  readonly #feed: FeedConsumer;
  /** Of the clients with idempotency keys, which are the same text as the content, and of those that erase. */
  readonly #counter: Counter;
  /** Items that were there before, and expire meanwhile. */
  readonly #aged: readonly string[];

  constructor(url: string, aged: readonly string[] = []) {
    this.#url = url;
    this.#aged = aged;
    this.#feed = new FeedConsumer(url);
    this.#counter = newCounter(url);
    this.#counter.unknown.push(...aged);
  }

  async during(work: () => Promise<unknown>): Promise<void> {
    const stopping = new AbortController();
    await expectUnnoticed(
      this.#url,
      async (load) => {
        const others = [this.#saveWithKeys(stopping.signal), this.#eraseSome(load.count, stopping.signal)];
        await Promise.race([work(), Promise.all(others)]).finally(() => stopping.abort());
        await Promise.all(others);
      },
      { clients: 8, except: /./ },
    );
  }

  async #saveWithKeys(signal: AbortSignal): Promise<void> {
    const { created, unknown } = this.#counter;
    while (!signal.aborted) {
      const content = `with key ${randomUUID()}`;
      const status = await statusOfPost(this.#url, content, { 'idempotency-key': content });
      (status === 201 ? created : unknown).push(content);
    }
  }

  async #eraseSome(savedItems: () => number, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const content = `erased ${randomUUID()}`;
      const created = await post(this.#url, content);
      const { id } = (await created.json()) as { id?: string };
      // Some are erased while their partition moves, after they were copied.
      const eraseAt = savedItems() + Math.random() * 200;
      await waitFor(() => signal.aborted || savedItems() >= eraseAt, { what: 'nothing was saved' });
      const erased = created.status === 201 && (await fetch(`${this.#url}/v1/items/${id}`, { method: 'DELETE' }));
      if (!erased || erased.status !== 204) this.#counter.unknown.push(content);
    }
  }

  /**
   * Everything that was saved is stored once, a duplicate gets its id, the feed has delivered it once, and idempotency keys
   * belong to their items.
   */
  async expectEverythingOnce(): Promise<void> {
    await expectStoredOnce(this.#url);
    const stored = await listAll(this.#url);
    const ids = new Map(stored.map(({ content, id }) => [content, id]));
    const some = [...stored.filter((_, i) => i % 10 === 0).map(({ content }) => content), ...this.#aged];
    const answers = await inParallel(some.length, async (i) => {
      const answer = await post(this.#url, some[i]);
      const { item } = (await answer.json()) as { item?: { id: string } };
      return answer.status === 409 && (ids.get(some[i]!) ?? item?.id) === item?.id;
    });
    expectNone(some.filter((_, i) => !answers[i]));
    // Another item with the key gets 422. The same item gets its first response again.
    const keyed = this.#counter.created;
    const statuses = await inParallel(keyed.length, (i) => {
      const key = { 'idempotency-key': keyed[i]! };
      return Promise.all(['another item', keyed[i]].map((content) => statusOfPost(this.#url, content, key)));
    });
    expectNone(keyed.filter((_, i) => String(statuses[i]) !== '422,201'));
    await this.#feed.hasAll(stored.map(({ content }) => content));
  }
}

/** Called after each moved partition, with their number. It can kill the command. */
export type OnMove = (moved: number, kill: () => void) => void;

/** Runs `npm run shards` as an operator, and expects that it succeeds, unless it is killed. */
export async function shardsCommand(
  { secrets, settings }: RedisCluster,
  args: readonly string[],
  onMove: OnMove = () => {},
  env: Readonly<Record<string, string>> = {},
): Promise<void> {
  const child = spawnForTest(process.execPath, ['src/operator/reshard/main.ts', ...args], {
    env: { ...process.env, ...loginSettings(secrets, 'operator'), REDIS_CLUSTER: settings['REDIS_CLUSTER'], ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  const lines: string[] = [];
  let moved = 0;
  for await (const line of createInterface(child.stdout!)) {
    lines.push(line);
    if (line.includes(' moved to ')) onMove(++moved, () => child.kill('SIGKILL'));
  }
  const [code, signal] = await exited;
  if (signal === null) expect(code, lines.join('\n')).toBe(0);
}

/** Lets a master fail, and heals it when another one has taken its place. */
export async function replaceMaster(
  servers: RedisServers & { readonly masterNode: (shard: number) => Promise<RedisNode> },
  shard: number,
  fail: 'kill' | 'pause' = 'kill',
): Promise<void> {
  const master = await servers.masterNode(shard);
  await master[fail]();
  await waitFor(async () => (await servers.masterNode(shard)) !== master, { what: 'no failover' });
  await (fail === 'kill' ? master.start() : master.resume());
  await master.ready();
  await servers.settled();
}
