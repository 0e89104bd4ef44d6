// The data of the nodes of a cluster: each has one database of the real Redis.
import type { Command } from '../../../src/operator/reshard/node-connection.ts';
import type { RedisServer } from '../redis-server.ts';
import { START_MS, wallMs } from '../virtual-time.ts';

/** All keys of the only partition. */
const IN_SLOT = '*{0}*';

const COPY = `for _, key in ipairs(redis.call('KEYS', '*')) do redis.call('COPY', key, key, 'DB', ARGV[1]) end`;
const CLEAR = `for _, key in ipairs(redis.call('KEYS', ARGV[1])) do redis.call('DEL', key) end`;
/** In a cluster, Redis chooses the ids. They continue the last one, because that is ahead of its real clock. */
const SET_CLOCK = `
  if redis.call('EXISTS', KEYS[1]) == 0 then return end
  local last = redis.call('XINFO', 'STREAM', KEYS[1])[8]
  if tonumber(last:match('%d+')) < tonumber(ARGV[1]) then redis.call('XSETID', KEYS[1], ARGV[1] .. '-0') end`;
const FACTS = `
  local facts = {}
  for _, key in ipairs(redis.call('KEYS', ARGV[1])) do
    local function add(...) facts[#facts + 1] = table.concat({ key, ... }, ' ') end
    local function addPairs(all) for i = 1, #all, 2 do add(all[i], all[i + 1]) end end
    local kind = redis.call('TYPE', key).ok
    if kind == 'string' then add(redis.call('GET', key), redis.call('PEXPIRETIME', key)) end
    if kind == 'hash' then addPairs(redis.call('HGETALL', key)) end
    if kind == 'zset' then addPairs(redis.call('ZRANGE', key, 0, -1, 'WITHSCORES')) end
    if kind == 'set' then for _, member in ipairs(redis.call('SMEMBERS', key)) do add(member) end end
    if kind == 'list' then add(unpack(redis.call('LRANGE', key, 0, -1))) end
    if kind == 'stream' then
      add('last', redis.call('XINFO', 'STREAM', key)[8])
      for _, entry in ipairs(redis.call('XRANGE', key, '-', '+')) do add(entry[1], unpack(entry[2])) end
    end
  end
  return facts`;

export class Databases {
  readonly server: RedisServer;
  #selected = 0;
  #count = 0;

  constructor(server: RedisServer) {
    this.server = server;
  }

  add(): Database {
    return new Database(this, ++this.#count);
  }

  /** The other simulations use 0. */
  select(number: number): void {
    if (number !== this.#selected) void this.server.client.select((this.#selected = number));
  }
}

/** Each method sends its commands before it returns, so they keep their order without a wait. */
export class Database {
  readonly #all: Databases;
  readonly #number: number;
  /** The keys that a move has set with PX. They expire in virtual time. */
  #expiries = new Map<string, number>();
  #toldMs = 0;

  constructor(all: Databases, number: number) {
    this.#all = all;
    this.#number = number;
  }

  /** Null unless a move has set the key, and it exists. */
  expiryOf(key: string): number | null {
    const atMs = this.#expiries.get(key);
    return atMs !== undefined && atMs > wallMs() ? atMs : null;
  }

  /** Calls a method of ioredis. */
  send(method: string, args: readonly unknown[]): Promise<unknown> {
    return this.#open().send(method, args);
  }

  run([name, ...args]: Command, isBinary: boolean): Promise<unknown> {
    const { client } = this.#open();
    const [verb, key] = [name.toUpperCase(), String(args[0])];
    if (verb === 'PEXPIRE') {
      if (this.#expiries.has(key)) this.#expiries.set(key, wallMs() + Number(args[1]));
      return client.exists(key);
    }
    if (verb === 'SET' && args[2] === 'PX') {
      if (args[4] !== 'NX' || !this.#expiries.has(key)) this.#expiries.set(key, wallMs() + Number(args[3]));
      return client.call(name, ...args.toSpliced(2, 2));
    }
    if (verb === 'SET' && args[2] === 'XX') {
      if (this.#expiries.has(key)) this.#expiries.set(key, Infinity);
    } else if (verb === 'SET' || verb === 'DEL') this.#expiries.delete(key);
    return isBinary ? client.callBuffer(name, ...args) : client.call(name, ...args);
  }

  async keys(pattern = IN_SLOT): Promise<string[]> {
    return (await this.#open().client.keys(pattern)).toSorted();
  }

  /** A line for each field, member and entry of the partition. */
  async facts(): Promise<Set<string>> {
    const facts = (await this.#open().client.callBuffer('EVAL', FACTS, 0, IN_SLOT)) as Buffer[];
    return new Set(facts.map((fact) => fact.toString('latin1')));
  }

  clear(): void {
    this.#expiries.clear();
    void this.#open().client.eval(CLEAR, 0, IN_SLOT);
  }

  copyTo(other: Database): void {
    void other.#open().client.flushdb();
    void this.#open().client.eval(COPY, 0, other.#number);
    [other.#expiries, other.#toldMs] = [new Map(this.#expiries), 0];
  }

  startClock(log: string): void {
    const { client } = this.#open();
    void client.xadd(log, `${START_MS}-0`, 'c', '');
    void client.xdel(log, `${START_MS}-0`);
  }

  setClock(log: string): Promise<unknown> {
    return this.#open().client.eval(SET_CLOCK, 1, log, wallMs());
  }

  #open(): RedisServer {
    const { server } = this.#all;
    const { stream } = server.client;
    if (stream.writableCorked === 0) {
      stream.cork();
      process.nextTick(() => stream.uncork());
    }
    this.#all.select(this.#number);
    if (this.#toldMs !== wallMs()) void server.client.set('simulated-ms', (this.#toldMs = wallMs()));
    for (const key of this.#expiries.keys().filter((one) => this.expiryOf(one) === null)) {
      this.#expiries.delete(key);
      void server.client.del(key);
    }
    return server;
  }
}
