// Two sites on one machine: `a` is a Sentinel deployment, `b` the small deployment. Each reaches the holding bucket through a relay.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { RedisServers } from '../../stack/redis-servers.ts';
import { Relay } from '../../stack/relay.ts';
import { ROOT } from '../../stack/root.ts';
import { loginSettings } from '../../stack/secrets.ts';
import { startSmallStack } from '../../stack/small-stack.ts';
import { type Stack, startStack } from '../../stack/stack.ts';
import { waitFor } from '../../stack/wait.ts';
import { writeSources } from '../journal/webhooks.ts';
import { startGarage } from '../system/garage.ts';

export const SUBSCRIPTION = 'all';

type Settings = Readonly<Record<string, string>>;
export type CommandResult = { readonly code: number | null; readonly output: string };
type Surroundings = { readonly say: (line: string) => void; readonly signal: AbortSignal };

export class Site implements AsyncDisposable {
  readonly name: 'a' | 'b';
  readonly archive: string;
  readonly #dir: string;
  readonly #relay: Relay;
  readonly #bucketPort: number | null;
  readonly #surroundings: Surroundings;
  #env: Settings;
  #stack: Stack<RedisServers> | null = null;

  constructor(name: Site['name'], dir: string, relay: Relay, env: Settings, surroundings: Surroundings) {
    this.name = name;
    this.#dir = join(dir, name);
    this.archive = join(this.#dir, 'archive');
    this.#relay = relay;
    this.#bucketPort = relay.to;
    this.#env = { ...env, SITE: name, ARCHIVE_URL: this.archive };
    this.#surroundings = surroundings;
  }

  /** Null while it is off. */
  get url(): string | null {
    return this.#stack?.url ?? null;
  }

  async start(): Promise<void> {
    const options = { dir: this.#dir, env: this.#env, instances: 1, archivers: 1, signal: this.#surroundings.signal };
    this.#stack = await (this.name === 'a' ? startStack(options) : startSmallStack(options));
    this.#surroundings.say(`site ${this.name} runs`);
  }

  /** Starts it with empty disks. */
  async startAsStandbyOf(other: Site): Promise<void> {
    await this[Symbol.asyncDispose]();
    rmSync(this.#dir, { recursive: true, force: true });
    this.#env = { ...this.#env, STANDBY_OF: other.archive };
    await this.start();
  }

  async kill(): Promise<void> {
    await Promise.all(this.#stack?.parts.map((part) => part.kill()) ?? []);
    await this[Symbol.asyncDispose]();
    this.#surroundings.say(`site ${this.name} is killed`);
  }

  reachesBucket(isReachable: boolean): void {
    this.#relay.reset(isReachable ? this.#bucketPort : null);
  }

  async untilRole(role: string): Promise<void> {
    const hasRole = async (): Promise<boolean> =>
      ((await (await fetch(`${this.url}/readyz`)).json()) as { site?: { role: string } }).site?.role === role;
    await waitFor(hasRole, { what: `site ${this.name} is not ${role}`, everyMs: 250, timeoutMs: 60_000 });
  }

  /** Commands that its Redis users were not allowed. */
  async refused(): Promise<readonly string[]> {
    return (await this.#stack?.redis.refused()) ?? [];
  }

  /** Runs `npm run archive`, and kills it at the first line that matches `killAt`. */
  async command(args: readonly string[], killAt?: RegExp): Promise<CommandResult> {
    const { say, signal } = this.#surroundings;
    const { settings, secrets } = (this.#stack as Stack<RedisServers>).redis;
    const env = {
      ...settings,
      ...this.#env,
      ...loginSettings(secrets, args[0] === 'recover' ? 'service' : 'archiver'),
    };
    const child = spawn(process.execPath, ['src/archiver/command.ts', ...args], { cwd: ROOT, env, signal });
    let output = '';
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on('line', (line) => {
        if (killAt?.test(line) === true) child.kill('SIGKILL');
        output += `${line}\n`;
        if (!/^\d+ of \d+ /.test(line)) say(`  ${this.name}: ${line}`);
      });
    }
    const [code] = (await once(child, 'close')) as [number | null];
    return { code, output };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const stack = this.#stack;
    this.#stack = null;
    await stack?.stop();
  }
}

/** `b` is the standby of `a`. Both end with `cleanup`. */
export async function startSites(
  dir: string,
  cleanup: AsyncDisposableStack,
  surroundings: Surroundings,
): Promise<{ readonly a: Site; readonly b: Site }> {
  const { endpoint, name: bucket, region, credentials } = await startGarage(join(dir, 'garage'), cleanup);
  const env = {
    AUTH: 'off',
    SOURCES_FILE: writeSources(dir),
    SUBSCRIPTIONS_FILE: join(dir, 'subscriptions.json'),
    HOLD_REGION: region,
    HOLD_ACCESS_KEY_ID: credentials.accessKeyId,
    HOLD_SECRET_ACCESS_KEY: credentials.secretAccessKey,
  };
  writeFileSync(env.SUBSCRIPTIONS_FILE, JSON.stringify({ subscriptions: { [SUBSCRIPTION]: { from: 'beginning' } } }));
  const siteNamed = async (name: Site['name']): Promise<Site> => {
    const relay = cleanup.use(await Relay.start(Number(new URL(endpoint).port)));
    const HOLD_URL = `http://127.0.0.1:${relay.port}/${bucket}/holding`;
    return cleanup.use(new Site(name, dir, relay, { ...env, HOLD_URL }, surroundings));
  };
  const [a, b] = [await siteNamed('a'), await siteNamed('b')];
  await a.start();
  await b.startAsStandbyOf(a);
  return { a, b };
}
