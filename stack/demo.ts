// npm run demo: fills the console with a shop's day, and shows that parallel duplicates are saved once. The exit code is 1
// if either fails.
import { type ChildProcess, fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { ItemsClient } from '../client/index.ts';
import { ownNamesIn } from './demo/files.ts';
import { race } from './demo/race.ts';
import { announce, isAlive, type RunningStack, runningAt } from './demo/running-stack.ts';
import { isFree } from './ports.ts';
import { ROOT } from './root.ts';
import { wholeNumber } from './up-flags.ts';
import { waitFor } from './wait.ts';

const HELP = `npm run demo -- [options]

Starts a temporary stack, as "npm run up -- --temporary" does, and fills its console with a shop's day, failures included.
First it posts a few contents many times in parallel, and counts what was saved.

  --url URL       use the service that runs there, which then keeps the made-up items
  --contents N    different contents, 1 to 1000 (5)
  --times N       how often each is posted, all at once, 1 to 1000 (40)
  --help          this text

ITEMS_API_KEY is an API key, if the service needs one.`;

const SECOND_STACK = 'Without --url, the demo starts a temporary stack of its own.';
const NO_SHOP = `The shop's day needs sources and subscriptions of its own. It is only played on a stack of "npm run up" that has
no API keys and no files of yours. ${SECOND_STACK}`;

/** A folder that does not exist, so that the stack uses its examples. */
const NO_FILES = { KEYS_DIR: join(ROOT, '.stack', 'no-keys') };

try {
  process.exitCode = await main();
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}

async function main(): Promise<number> {
  const flags = parseFlags(process.argv.slice(2));
  if (flags === null) {
    console.log(HELP);
    return 0;
  }
  const { contents, times } = flags;
  const url = flags.url ?? (await freeUrl());
  const ownStack = (await responds(url)) ? null : await startStack(url);
  const stack = runningAt(url);
  const own = stack === null ? [] : ownNamesIn(await new ItemsClient({ baseUrl: url }).setup.list());
  if (own.length > 0)
    throw new Error(`Nothing was changed or sent, because this service has sources or subscriptions of yours: ${own.join(', ')}.
The demo could override them, or deliver made-up orders to your handlers.\n${SECOND_STACK}`);
  const isOnce = await race(url, process.env['ITEMS_API_KEY'] ?? '', contents, times);
  if (stack !== null && !isAlive(stack.shopPid)) await startShop(url, stack);
  console.log(`\n${stack === null ? NO_SHOP : whatToLookAt(url)}`);
  if (ownStack !== null) {
    console.log('\nCtrl-C stops everything and deletes the items.');
    await once(ownStack, 'exit');
  }
  return isOnce ? 0 : 1;
}

function parseFlags(args: string[]): { url: string | undefined; contents: number; times: number } | null {
  const { values } = parseArgs({
    args,
    options: {
      url: { type: 'string' },
      contents: { type: 'string', default: '5' },
      times: { type: 'string', default: '40' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (values.help) return null;
  if (values.url !== undefined && !URL.canParse(values.url)) throw new Error(`--url is not a URL: "${values.url}".`);
  return {
    url: values.url?.replace(/\/$/, ''),
    contents: wholeNumber('--contents', values.contents, 1, 1000),
    times: wholeNumber('--times', values.times, 1, 1000),
  };
}

/** Made-up orders must not stay among the items of a running `npm run up`. */
async function freeUrl(): Promise<string> {
  let port = 8080;
  while (!(await isFree(port))) port += 10;
  return `http://127.0.0.1:${port}`;
}

function responds(url: string): Promise<boolean> {
  return fetch(`${url}/readyz`, { signal: AbortSignal.timeout(5_000) }).then(Boolean, () => false);
}

/** As `npm run up` does, but without the files in keys/. It ends with this process. */
async function startStack(url: string): Promise<ChildProcess> {
  const { origin, port } = new URL(url);
  if (origin !== `http://127.0.0.1:${port}` && origin !== `http://localhost:${port}`)
    throw new Error(`Nothing responds at ${url}. Start the service, or name its URL with --url.`);
  console.log(`Starting a temporary stack at ${url}\n`);
  const up = spawn(process.execPath, ['stack/up.mjs', '--temporary', '--port', port], {
    cwd: ROOT,
    env: { ...process.env, ...NO_FILES },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => up.kill(signal));
  up.once('exit', (code) => process.exit(code ?? 1));
  process.once('exit', () => up.kill());
  await waitFor(() => runningAt(url), { what: 'the stack did not start' });
  return up;
}

/** In a process that outlives this one, because "Send again" needs an endpoint. */
async function startShop(url: string, stack: RunningStack): Promise<void> {
  console.log("\nPlaying a shop's day: 156 orders, with webhooks of Stripe, Shopify and a warehouse.");
  const logFile = join(dirname(stack.sources), 'logs', 'shop.log');
  const log = openSync(logFile, 'a');
  const shop = fork(join(ROOT, 'stack/demo/shop-process.ts'), [url], {
    detached: true,
    stdio: ['ignore', log, log, 'ipc'],
  });
  announce(url, { ...stack, shopPid: shop.pid! });
  const [first] = (await Promise.race([once(shop, 'message'), once(shop, 'exit')])) as unknown[];
  if (first !== 'played') throw new Error(`The shop has failed, see ${logFile}`);
  shop.disconnect();
  shop.unref();
}

function whatToLookAt(url: string): string {
  return `Open the console: ${url}

  A customer says that order 4711 was never booked. Search for it, read why, and send it again.
  32 more failed for the same reason, which is fixed by now. Under Subscriptions, retry them all.
  The warehouse cancelled the shipment of order 4712, and that was taken for a duplicate. Its timeline shows what differed.
  The payment of order 4599 is missing. Under Sources, stripe says why it was rejected.

New orders keep coming for about an hour. The earlier hours in the charts are made-up counts without events.`;
}
