// Generates docs/reference/settings.md from the schemas of the processes, and from the comments in .env.example.
import type { z } from 'zod';
import { keeperSchema } from '../../src/keeper/keeper-runtime.ts';
import { SECRET_SETTINGS, settingsSchema } from '../../src/app/settings.ts';
import { pushSchema } from '../../src/push/push-config.ts';
import { code, linked, page, readProjectFile, table } from './markdown.ts';

/** The setting of the schema that begins each group. */
const GROUPS: Readonly<Record<string, string>> = {
  HOST: 'Ports and logs',
  REDIS_URL: 'Redis',
  ACKS: 'Saving items',
  ARCHIVE_URL: 'Archive',
  HOLD_URL: 'Held webhooks',
  SITE: 'Second site',
  MAX_FEED_CONSUMERS: 'Rate limits, metrics and audit log',
  PARTITIONS: 'Partitions',
  TRUST_PROXY: 'Proxies and browsers',
  API_KEYS_FILE: 'API keys, sources and subscriptions',
  OTEL_EXPORTER_OTLP_ENDPOINT: 'Tracing',
  SHUTDOWN_GRACE_MS: 'Shutdown',
};

/** Only the files for three machines and for several masters read these, so .env.example does not offer them. */
const RARE_COMPOSE_SETTINGS = {
  COMPOSE_FILE: 'The Compose files, separated by colons. Set it to add a file of your own, or for three machines.',
  HOST_1: 'On three machines: the IP address of the first machine.',
  HOST_2: 'The IP address of the second machine.',
  HOST_3: 'The IP address of the third machine.',
  HOST_ADDRESS: 'On three machines: the IP address of this machine.',
  HOLD_VOLUME: 'On three machines: a shared folder for held webhooks, which the containers see as `/holding`.',
  SHARDS_BEFORE:
    'Set it to 1 only while the items move from one Redis master to three, see docs/redis.md#several-redis-masters.',
};

/** Compose gives them another meaning than the service. */
const REDEFINED = ['PORT', 'PUBLISH', 'REDIS_URL', 'TLS'];

const INTRODUCTION = `All settings are environment variables. A process reads them once, when it starts. If a value is invalid, the process does not start, and names the setting. A setting without a default is off. Only the files of API keys, clients, sources and subscriptions, their secret files and the encryption key can change while the service runs.

| With | Set them |
|---|---|
| Docker Compose | in \`.env\`, and run \`./items apply\`. That works for [the settings of Compose](#docker-compose), and for those with "yes" in the column \`.env\`. Compose sets most of the others by itself; the rest, such as \`AUDIT_LOG\`, go into [a Compose file of your own](../install.md#files-of-your-own) |
| \`npm run up\` | in your shell. The command tells you if it ignores a setting that it sets itself |
| Kubernetes | under \`settings\` in [your values](../kubernetes.md#settings) |

A setting marked with ¹ is a secret. Instead of its value, you can give the path of a file that contains the value, in \`NAME_FILE\`.`;

const nameOf = (name: string): string => `${code(name)}${SECRET_SETTINGS.some((one) => one === name) ? ' ¹' : ''}`;
const shown = (value: string | number = ''): string => (value === '' ? '' : code(String(value)));
/** Marks the names of other settings as code, unless they are in code already. */
const textOf = (description = ''): string =>
  linked(
    description.replaceAll(/`[^`]*`|\b(?:[A-Z]+(?:_[A-Z]+)+|PORT|HOST)\b/g, (one) =>
      one.startsWith('`') ? one : code(one),
    ),
  );

/** The lines of .env.example, each with the comment directly above it. */
const composeSettings = () =>
  [...readProjectFile('.env.example').matchAll(/^((?:# .*\n)*)#(\w+)=(.*)$/gm)].map(
    ([, comment = '', name = '', value = '']) => ({
      name,
      value,
      text: comment.replaceAll(/^# /gm, '').trim().replaceAll('\n', ' '),
    }),
  );

function serviceSections(inEnv: readonly string[]): string[] {
  const defaults = settingsSchema.parse({}) as Record<string, string | number | undefined>;
  const groups: { title: string; rows: string[][] }[] = [];
  for (const [name, { description }] of Object.entries(settingsSchema.shape)) {
    const title = GROUPS[name];
    if (title !== undefined) groups.push({ title, rows: [] });
    const isInEnv = inEnv.includes(name) && name !== 'PORT' && name !== 'TLS';
    groups.at(-1)?.rows.push([nameOf(name), shown(defaults[name]), isInEnv ? 'yes' : '', textOf(description)]);
  }
  return groups.flatMap(({ title, rows }) => [
    `### ${title}`,
    table(['Setting', 'Default', '`.env`', 'Description'], rows),
  ]);
}

const sharedBy = ({ shape }: z.ZodObject): string =>
  Object.keys(shape)
    .filter((name) => name in settingsSchema.shape)
    .map(code)
    .join(', ');

const ownRows = ({ shape }: z.ZodObject<Record<string, z.ZodType>>): string[][] =>
  Object.entries(shape).flatMap(([name, { description }]) =>
    name in settingsSchema.shape ? [] : [[nameOf(name), textOf(description)]],
  );

export function settingsPage(): string {
  const inEnv = composeSettings();
  const ofCompose = inEnv.filter(({ name }) => !(name in settingsSchema.shape) || REDEFINED.includes(name));
  return page(
    'Settings',
    INTRODUCTION,
    '## Docker Compose',
    'Compose reads these from `.env`. [`.env.example`](../../.env.example) is a template for that file.',
    table(
      ['Setting', 'Default', 'Description'],
      [
        ...ofCompose.map(({ name, value, text }) => [code(name), shown(value), textOf(text)]),
        ...Object.entries(RARE_COMPOSE_SETTINGS).map(([name, text]) => [code(name), '', textOf(text)]),
      ],
    ),
    '## The service',
    'An instance reads these. Compose, `npm run up` and the Helm chart pass them on to the other processes that need them.',
    ...serviceSections(inEnv.map(({ name }) => name)),
    '## The other processes',
    'You need this section only if you start the processes yourself. Each serves `/metrics`, `/livez` and `/readyz` on its `PORT`.',
    '### Push workers',
    `Start them with \`node src/push/main.ts\`, best with the Node flags of \`npm start\`. They read ${sharedBy(pushSchema)}, \`HTTPS_PROXY\` and \`NO_PROXY\` as described above, and also:`,
    table(['Setting', 'Description'], ownRows(pushSchema)),
    '### Keeper',
    `The keeper lets only a Redis master save that has every acknowledged item. Start it with \`node src/keeper/main.ts\`. It reads ${sharedBy(keeperSchema)}.`,
    '### Archiver',
    'Start it with `node src/archiver/main.ts`. It reads the settings of an instance, and requires `ARCHIVE_URL`. See [backup.md](../backup.md#the-archive).',
    '### The small deployment',
    '`node src/small/main.ts` runs an instance, the push workers and the archiver in one process. It reads the settings of all three, requires `REDIS_URL`, and also reads:',
    table(
      ['Setting', 'Description'],
      [
        ['`ARCHIVER_PASSWORD_FILE`', 'File with the password of the Redis user `archiver`.'],
        ['`ARCHIVER_PORT`', 'Port for the metrics of the archiver. Unset: a free one.'],
        ['`PUSH_PORT`', 'Port for the metrics of the push workers. Unset: a free one.'],
      ],
    ),
  );
}
