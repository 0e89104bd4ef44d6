// The output of `npm run up`: processes to kill, and requests to try. The first step comes last, where the eye ends.
import { IS_CHECKOUT } from '../src/features/auth/command-name.ts';
import { nodeWarning, type Runtime, thisRuntime, whyNoBrotli } from '../src/lib/node-version.ts';
import type { RedisServers } from './redis-servers.ts';
import type { Stack } from './stack.ts';
import type { UpFiles } from './up-files.ts';

/** The file of API keys that is in use. The status page then has a port of its own. */
type Keys = { readonly keyFile: string; readonly statusUrl: string };

/** Where bootstrap.sh puts the Node that it installs. */
const INSTALLED_NODE = '/node_modules/.cache/node/';

/** Null if Node needs no update. Nobody can update the Node that we have installed, so its line asks for nothing. */
export function aboutNode(nowMs: number, path: string, runtime: Runtime = thisRuntime()): string | null {
  const warning = nodeWarning(nowMs, runtime);
  if (warning === null) return null;
  if (!path.includes(INSTALLED_NODE)) return `Warning: ${warning}`;
  const off = whyNoBrotli(runtime) === null ? 'nothing' : 'only Brotli (br)';
  return `The installed Node ${runtime.node} may lack security fixes; ${off} is turned off. In production, use our images or a current Node: SECURITY.md#node`;
}

/** The shop of `npm run demo` needs sources and subscriptions of its own, and the installed package has no scripts. */
export const takesDemo = (hasKeys: boolean, { notWritten }: UpFiles): boolean =>
  IS_CHECKOUT && !hasKeys && notWritten.length === 2;

/** In place of the example requests, which would get 503. Null without SITE, and for the active site. */
export async function whatAPassiveSiteDoes(url: string, name: string | undefined): Promise<string | null> {
  if (name === undefined) return null;
  const { site } = (await (await fetch(`${url}/readyz`)).json()) as { site?: { role: string } };
  if (site === undefined || site.role === 'active') return null;
  return `The site ${name} is not the active one. It holds the webhooks that reach ${url}, and takes no other request.

  # Its role, now "${site.role}", and the lag of the standby. docs/second-site.md says how to take over.
  curl ${url}/readyz`;
}

/** Example requests. */
export function whatToTry(url: string, keys: Keys | null, files: UpFiles): string {
  const curl = keys === null ? 'curl' : 'curl -H "authorization: Bearer $ITEMS_API_KEY"';
  const needsKey =
    keys === null ? '' : `Requests need one of the API keys in ${keys.keyFile}. Put it into ITEMS_API_KEY.\n\n`;
  const post = `${curl} -i ${url}/v1/items -H 'content-type: application/json' -d '{"content":"hello"}'`;
  const demo = takesDemo(keys !== null, files)
    ? `\n\n  # See a shop's day, failures included, in a temporary stack beside this one.\n  npm run demo`
    : '';
  return `Once you have saved an item, try these:

  # Read an item. Replace ID by its id.
  ${curl} -i ${url}/v1/items/ID
  # List all items.
  ${curl} -i ${url}/v1/items
${examplesFor(files, url, curl)}
  # The status page: rates, instances and Redis nodes.
  ${keys?.statusUrl ?? url}/status${demo}${ownEntries(files, url)}

${needsKey}Ready. The console is at ${url}
Save an item from another terminal. You get 201, and the second time 409 with the original:

  ${post}`;
}

const isExample = ({ name }: { readonly name: string }): boolean => name === 'demo';

/** Only for the source and subscription "demo", and only if these requests work with them. */
function examplesFor({ sources, subscriptions }: UpFiles, url: string, curl: string): string {
  const webhook = `
  # Send a webhook twice. The second time, isDuplicate is true, although the body differs.
  curl -i ${url}/v1/sources/demo -H 'webhook-id: event-1' -d "sentAt=$(date +%s)"
`;
  const pull = `
  # Take the items for your own system. They come again after 30 s, unless you confirm them.
  ${curl} ${url}/v1/subscriptions/demo/pull -H 'content-type: application/json' -d '{"max":10}'
`;
  const takesWebhook = sources.some((source) => isExample(source) && source.asksFor === 'nothing');
  const takesPull = subscriptions.some((subscription) => isExample(subscription) && subscription.push === undefined);
  return `${takesWebhook ? webhook : ''}${takesPull ? pull : ''}`;
}

/** What is different after a file has appeared. */
export function whatIsNew(url: string, keys: Keys | null, files: UpFiles): string {
  const needsKey =
    keys === null
      ? ''
      : `\n\nRequests need one of the API keys in ${keys.keyFile}. The status page is at ${keys.statusUrl}/status`;
  return `The new files are in use.${needsKey}${ownEntries(files, url)}\n`;
}

/** The addresses of your own sources and subscriptions, or how to get some. */
function ownEntries({ sources, subscriptions, notWritten, hasKeys }: UpFiles, url: string): string {
  const width = Math.max(...[...sources, ...subscriptions].map(({ name }) => name.length));
  const list = (title: string, rows: readonly (readonly [name: string, text: string])[]): string =>
    rows.every(([name]) => isExample({ name }))
      ? ''
      : `\n\n${title}\n\n${rows.map(([name, text]) => `  ${name.padEnd(width)}  ${text}`).join('\n')}`;
  const webhooks = sources.map(({ name }) => [name, `${url}/v1/sources/${name}`] as const);
  const pulls = subscriptions.map(
    ({ name, push }) =>
      [name, push === undefined ? `${url}/v1/subscriptions/${name}/pull` : 'is pushed to its endpoint'] as const,
  );
  const inFiles = hasKeys ? 'With API keys, there is no example "demo". To use files' : 'To replace "demo"';
  const more =
    notWritten.length === 0
      ? ''
      : `\n\nConnect your own senders in the console. ${inFiles}, create ${notWritten.join(' and ')}.`;
  return `${list('Your sources take webhooks at:', webhooks)}${list('Your subscriptions:', pulls)}${more}`;
}

/** The processes and their ids. */
export function whatToKill(stack: Stack<RedisServers>, masters: readonly string[], logDir: string): string {
  const lines = stack.parts.map(({ name, pid }) =>
    `  ${name.padEnd(12)} ${String(pid).padEnd(8)}${masters.includes(name) ? 'a master' : ''}`.trimEnd(),
  );
  return `Kill any process (kill -9 PID): what dies is started again after a second.

${lines.join('\n')}

Logs: ${logDir}`;
}

export const howToStop = (keep: string | undefined): string =>
  `Ctrl-C stops everything${keep === undefined ? ' and deletes the items.' : `. The data stays in ${keep}`}`;
