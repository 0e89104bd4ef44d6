// Collects the responses of a checkout, which needs its packages. The tests compare today's with those of the last release.
//
//   node test/support/released/responses/record.ts CHECKOUT >responses.json
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { engineProgram } from '../../../../stack/engine.ts';
import { Ports } from '../../../../stack/ports.ts';
import { Hopeless, waitFor } from '../../../../stack/wait.ts';
import { COMPILE_CACHE } from '../../compile-cache.ts';
import { commands } from './commands.ts';
import { batches, deduplicationKeys, metrics, ORIGIN, otherRoutes, singleItems } from './items.ts';
import { apiKeys, FEED_SLOTS, SECRET, SOURCES, SUBSCRIPTIONS, subscriptions, webhooks } from './senders.ts';
import { type Results, Session } from './session.ts';

/** Writes files to `dir`, and returns the settings of the service and what to send to it. */
type Part = (dir: string, root: string) => readonly [Record<string, string>, ...Requests[]];
type Requests = (session: Session) => Promise<void>;
/** Tests give one that ends the process when they are killed. */
type Spawn = (program: string, args: string[], options: object) => ChildProcess;

function fileWith(dir: string, name: string, text: string): string {
  writeFileSync(join(dir, name), text);
  return join(dir, name);
}

function withKeys(dir: string, root: string): ReturnType<Part> {
  const API_KEYS_FILE = join(dir, 'keys.json');
  // Its path differs between releases.
  const [keyCommand = ''] = globSync('src/{access,operator/keys}/main.ts', { cwd: root });
  const create = (client: string, scopes: string) => {
    const args = [keyCommand, 'create', '--client', client, '--scopes', scopes, '--file', API_KEYS_FILE];
    const output = execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8', stdio: 'pipe' });
    return { authorization: `Bearer ${output.split('\n')[0]}` };
  };
  const [all, writer] = [create('all', 'items:write,items:read,items:delete'), create('writer', 'items:write')];
  return [{ API_KEYS_FILE, MAX_FEED_CONSUMERS: `${FEED_SLOTS}` }, (session) => apiKeys(session, all, writer)];
}

/** Each part has its own service and its own, empty Redis. */
const PARTS: readonly Part[] = [
  () => [{ CORS_ORIGINS: ORIGIN }, singleItems, batches, otherRoutes, metrics],
  withKeys,
  (dir) => {
    fileWith(dir, 'secret', SECRET);
    const SOURCES_FILE = fileWith(dir, 'sources.json', JSON.stringify({ sources: SOURCES }));
    return [{ SOURCES_FILE }, commands, deduplicationKeys, webhooks];
  },
  (dir) => {
    const text = JSON.stringify({ subscriptions: SUBSCRIPTIONS });
    return [{ SUBSCRIPTIONS_FILE: fileWith(dir, 'subscriptions.json', text) }, subscriptions];
  },
];

export async function recordResponses(root: string, spawnChild: Spawn = spawn): Promise<Results> {
  const results: Results = {};
  for (const part of PARTS) Object.assign(results, await recordPart(part, root, spawnChild));
  return results;
}

async function recordPart(prepare: Part, root: string, spawnChild: Spawn): Promise<Results> {
  await using cleanup = new AsyncDisposableStack();
  const dir = mkdtempSync(join(tmpdir(), 'items-responses-'));
  cleanup.defer(() => rmSync(dir, { recursive: true, force: true, maxRetries: 20 }));
  const ports = cleanup.use(await Ports.reserve());
  const [redisPort, PORT] = [`${await ports.get('redis')}`, `${await ports.get('service')}`];
  function start(program: string, args: string[], env: object = process.env): ChildProcess {
    const child = spawnChild(program, args, { env, stdio: ['ignore', 'ignore', 'inherit'] });
    const ended = once(child, 'exit');
    cleanup.defer(async () => {
      child.kill('SIGKILL');
      await ended;
    });
    return child;
  }
  const [settings, ...steps] = prepare(dir, root);
  start(engineProgram() ?? 'redis-server', ['--port', redisPort, '--bind', '127.0.0.1', '--dir', dir, '--save', '']);
  const env = { PORT, REDIS_URL: `redis://127.0.0.1:${redisPort}`, SAVE_DEADLINE_MS: '40000', ...settings };
  const service = start(process.execPath, [join(root, 'src/main.ts')], { ...COMPILE_CACHE, ...env });
  const session = new Session(`http://127.0.0.1:${PORT}`, root, dir);
  const isReady = async (): Promise<boolean> => {
    if (service.exitCode !== null) throw new Hopeless(`the service of ${root} has ended`);
    return (await session.send(null, 'GET /readyz')).status === 200;
  };
  await waitFor(isReady, { what: 'the service was not ready' });
  for (const step of steps) await step(session);
  return session.results;
}

/** One response in each line. */
export const responsesText = (results: Results): string =>
  `{\n${Object.entries(results)
    .map(([name, result]) => `${JSON.stringify(name)}: ${JSON.stringify(result)}`)
    .join(',\n')}\n}\n`;

if (import.meta.main) {
  const [checkout = '.'] = process.argv.slice(2);
  process.stdout.write(responsesText(await recordResponses(resolve(checkout))));
}
