// Generates docs/reference/commands.md from the help texts.
import { help as clientHelp } from '../../client/cli/run-items.ts';
import { ARCHIVE_HELP } from '../../src/archiver/archive-command.ts';
import { block, page, readProjectFile, table } from './markdown.ts';

const CLIENT_HELP = await clientHelp();

const HOW_TO_RUN = `| Commands | Docker Compose | A checkout, without Docker | The installed package | Kubernetes |
|---|---|---|---|---|
| [Operate the service](#operate-the-service) | \`./items status\` | \`./items status --data DIR\` | \`npx --no-install items status\` | [\`helm\` and \`kubectl\`](../kubernetes.md) |
| [Work with items](#work-with-items) | \`./items search 4711\` | \`./items search 4711 --data DIR\` | \`npx --no-install items search 4711\` | the same, from any machine, with \`ITEMS_URL\` |
| [\`archive\`](#operate-the-archive) | \`./items archive verify\` | \`./items archive verify --data DIR\` | \`npx --no-install items archive verify\` | \`kubectl -n items exec deploy/items-archiver -- node src/archiver/command.ts verify\` |
| [\`check-files\`](#other-commands) | \`./items check-files\` | \`npm run check-files\` | \`npx --no-install item-integration check-files\` | in a checkout, before you apply the files |`;

const CREATE_KEY = `| Deployment | Command |
|---|---|
| Docker Compose | \`./items key create NAME --scopes items:read\` |
| \`npm run up\` | \`npm run key -- create --client NAME --scopes items:read\` |
| The installed package | \`npx --no-install items key create NAME --scopes items:read\` |
| Kubernetes | Add an entry to \`clients\` in [your values](../kubernetes.md#settings) |

[API keys](../api.md#api-keys) explains the scopes.`;

const OTHER_COMMANDS = table(
  ['Command', 'Does'],
  [
    [
      '`check-files`',
      '[Lists every error](../setup.md#check-the-files) in the files of API keys, clients, sources and subscriptions',
    ],
    ['`shards`', 'Lists, adds and removes the masters of a Redis Cluster, and moves a Sentinel deployment into one'],
    ['`npm run up`', 'Starts the whole system as local processes'],
    ['`npm run key`', 'Manages API keys and the rules of clients without Docker, and adds an encryption key'],
    [
      '`item-integration`',
      'Runs `up`, `key`, `check-files`, `archive` and `shards` from the installed package. `start` starts one instance',
    ],
  ],
);

/** The first section of the file lists all commands. */
const operatorHelp = (): string => readProjectFile('ops/items/help.txt').split(/^== .*\n/m)[1] ?? '';

export const commandsPage = (): string =>
  page(
    'Commands',
    'This page lists the commands. Add `--help` to one of them for its options, as in `./items backup --help`.',
    '## How to run a command',
    HOW_TO_RUN,
    '### Create an API key',
    CREATE_KEY,
    '## Operate the service',
    block(operatorHelp()),
    '## Work with items',
    'These commands use the HTTP API, so they work with every deployment.',
    block(CLIENT_HELP),
    '## Operate the archive',
    block(ARCHIVE_HELP),
    '## Other commands',
    OTHER_COMMANDS,
  );
