// Reserves ports of 127.0.0.1, so that several stacks can run on one machine.
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';

// Above all ports that fetch does not connect to (https://fetch.spec.whatwg.org/#port-blocking), and below 32768, where
// the ports of outgoing connections begin. One of those could take the port of a node that is down for a moment.
export const FIRST = 10_112;
const LAST = 32_000;
// Eight shards have 24 nodes with two ports each.
const BLOCK = 128;
const BLOCKS = Math.floor((LAST - FIRST) / BLOCK);

type Kept = { readonly first: number; readonly ports: Record<string, number> };

/** The block that a file names is in use. */
export class PortsTakenError extends Error {}

/** A block of ports. It is reserved while we listen on its first port, so the system frees it when the process ends. */
export class Ports implements AsyncDisposable {
  readonly #lock: Server;
  readonly #first: number;
  readonly #file: string | undefined;
  readonly #byName: Map<string, number>;
  #next: number;

  private constructor(lock: Server, first: number, file: string | undefined, byName: Map<string, number>) {
    this.#lock = lock;
    this.#first = first;
    this.#file = file;
    this.#byName = byName;
    this.#next = Math.max(first, ...byName.values()) + 1;
  }

  /** Reserves a block. With a `file`, each name gets the same port as last time. */
  static async reserve(file?: string): Promise<Ports> {
    const kept = file === undefined ? undefined : readKept(file);
    if (kept !== undefined) {
      const lock = await listen(kept.first);
      if (lock === null)
        throw new PortsTakenError(`Port ${kept.first} is taken: is another stack running from ${file}?`);
      return new Ports(lock, kept.first, file, new Map(Object.entries(kept.ports)));
    }
    const start = Math.floor(Math.random() * BLOCKS);
    for (let i = 0; i < BLOCKS; i++) {
      const first = FIRST + ((start + i) % BLOCKS) * BLOCK;
      const lock = await listen(first);
      if (lock === null) continue;
      if (file === undefined || createKept(file, { first, ports: {} })) return new Ports(lock, first, file, new Map());
      await close(lock);
      throw new PortsTakenError(`Another stack has just started from ${file}.`);
    }
    throw new Error(`No block of ${BLOCK} free ports between ${FIRST} and ${LAST}.`);
  }

  /** The port of `name`: the same on every call. */
  async get(name: string): Promise<number> {
    const known = this.#byName.get(name);
    if (known !== undefined) return known;
    while (this.#next < this.#first + BLOCK) {
      // Mark the port first, because calls can be concurrent.
      const port = this.#next++;
      if (!(await isFree(port))) continue;
      this.#byName.set(name, port);
      this.#write();
      return port;
    }
    throw new Error(`No free port is left for ${name}: a stack has ${BLOCK - 1}.`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await close(this.#lock);
  }

  #write(): void {
    if (this.#file === undefined) return;
    const kept: Kept = { first: this.#first, ports: Object.fromEntries(this.#byName) };
    writeFileSync(this.#file, `${JSON.stringify(kept, null, 2)}\n`);
  }
}

/** Whether this port of 127.0.0.1 is free. */
export async function isFree(port: number): Promise<boolean> {
  const probe = await listen(port);
  if (probe !== null) await close(probe);
  return probe !== null;
}

async function listen(port: number): Promise<Server | null> {
  const server = createServer();
  server.listen({ port, host: '127.0.0.1', exclusive: true });
  try {
    await once(server, 'listening');
    server.unref();
    return server;
  } catch {
    return null;
  }
}

async function close(server: Server): Promise<void> {
  const closed = once(server, 'close');
  server.close();
  await closed;
}

/** False if the file exists, so that of two first starts only one goes on. */
function createKept(file: string, kept: Kept): boolean {
  try {
    writeFileSync(file, JSON.stringify(kept), { flag: 'wx' });
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

function readKept(file: string): Kept | undefined {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as Kept;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw new Error(`${file} is not readable: ${(error as Error).message}`, { cause: error });
  }
}
