// The API keys, sources and subscriptions with which the data of a release is written. All secrets are for tests only.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runKeyCommand } from '../../../src/operator/keys/key-command.ts';

export const SPACES = ['acme', 'globex'];
/** Of all sources, in all releases. */
export const SOURCE_SECRET = 'only-for-tests-of-released-data';

const secretFile = 'source.secret';
const token = { scheme: 'token', in: 'header:x-token', secretFile };

const SOURCES = {
  payments: { verify: { scheme: 'stripe', secretFile } },
  code: { verify: { scheme: 'github', secretFile } },
  shop: { dedupKey: 'header:x-event-id', headers: ['x-topic'], verify: token },
  warehouse: { dedupKey: ['body:/order/id', 'body:/order/version'], verify: token },
  forms: { ignore: ['/attempt'], verify: token },
  grouped: { items: 'body:/events', dedupKey: 'body:/id', verify: token },
  plain: { verify: 'none' },
  'plain-2': { verify: 'none' },
  'acme-hooks': { space: 'acme', verify: token },
};

// Parking counts attempts and not days, so that the age of the data changes nothing.
const ALWAYS = { from: 'beginning', parkAfter: 1_000 };

const SUBSCRIPTIONS = {
  everything: ALWAYS,
  late: ALWAYS,
  work: { ...ALWAYS, where: { '/kind': 'job' } },
  ordered: { ...ALWAYS, where: { '/kind': 'step' }, orderKey: '/order' },
  continuing: { ...ALWAYS, where: { '/kind': 'task' }, orderKey: '/order', whenParked: 'continue' },
  billing: { ...ALWAYS, sources: ['payments'] },
  pushes: { ...ALWAYS, where: { 'header:x-github-event': 'push' } },
  'acme-all': { ...ALWAYS, space: 'acme' },
  catalogue: { ...ALWAYS, spaces: ['initech'] },
};

export const settingsFor = (dir: string) => ({
  API_KEYS_FILE: join(dir, 'api-keys.json'),
  SOURCES_FILE: join(dir, 'sources.json'),
  SUBSCRIPTIONS_FILE: join(dir, 'subscriptions.json'),
});

/** Returns the API keys by name. */
export function writeKeysFolder(dir: string): Record<string, string> {
  const files = settingsFor(dir);
  mkdirSync(dir);
  writeFileSync(join(dir, secretFile), `${SOURCE_SECRET}\n`);
  writeFileSync(files.SOURCES_FILE, `${JSON.stringify({ sources: SOURCES }, null, 2)}\n`);
  writeFileSync(files.SUBSCRIPTIONS_FILE, `${JSON.stringify({ subscriptions: SUBSCRIPTIONS }, null, 2)}\n`);
  const create = (...options: string[]): string =>
    runKeyCommand(['create', '--file', files.API_KEYS_FILE, ...options], new Date(), { cwd: '/', env: {} }).text.split(
      '\n',
    )[0] ?? '';
  const everything = ['--scopes', 'items:write,items:read,items:delete,items:deliver,subscriptions:manage'];
  return {
    main: create('--client', 'main', ...everything),
    worker: create('--client', 'worker', '--scopes', 'items:deliver', '--subscriptions', 'work'),
    initech: create('--client', 'erp', '--space', 'initech', ...everything),
    catalogue: create('--client', 'catalogue', '--scopes', 'items:deliver', '--subscriptions', 'catalogue'),
    ...Object.fromEntries(SPACES.map((space) => [space, create('--client', 'app', '--space', space, ...everything)])),
  };
}
