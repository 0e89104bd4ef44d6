// Generates docs/reference/commands.md from the help texts.
import { helpOf } from '../../client/cli/command.ts';
import { COMMANDS, HELP as CLIENT_HELP } from '../../client/cli/run-items.ts';
import { KEY_HELP } from '../../src/access/key-command.ts';
import { ARCHIVE_HELP } from '../../src/archiver/archive-command.ts';
import { HELP as CHECK_HELP } from '../../src/check/check-command.ts';
import { SHARDS_HELP } from '../../src/reshard/shards-command.ts';
import { UP_HELP } from '../../stack/up-flags.ts';
import { block, code, page, readProjectFile } from './markdown.ts';

const HOW_TO_RUN = `| Commands | Docker Compose | A checkout, without Docker | The installed package | Kubernetes |
|---|---|---|---|---|
| [Operate the service](#operate-the-service) | \`./items status\` | \`./items status --data DIR\` | \`npx --no-install items status\` | [\`helm\` and \`kubectl\`](../kubernetes.md) |
| [Work with items](#work-with-items) | \`./items search 4711\` | \`npx --no-install items search 4711\` | the same | the same, from any machine, with \`ITEMS_URL\` |
| [\`archive\`](#archive) | \`./items archive verify\` | \`./items archive verify --data DIR\` | \`npx --no-install items archive verify\` | \`kubectl -n items exec deploy/items-archiver -- node src/archiver/command.ts verify\` |
| [\`check-files\`](#check-files) | \`./items check-files\` | \`npm run check-files\` | \`npx --no-install item-integration check-files\` | in a checkout, before you apply the files |`;

const CREATE_KEY = `| Deployment | Command |
|---|---|
| Docker Compose | \`./items key create NAME --scopes items:read\` |
| \`npm run up\` | \`npm run key -- create --client NAME --scopes items:read\` |
| The installed package | \`npx --no-install items key create NAME --scopes items:read\` |
| Kubernetes | Add an entry to \`clients\` in [your values](../kubernetes.md#settings) |

[\`./items key\`](#items-key) lists the scopes and the other options.`;

const section = (title: string, help: string): string => `### ${code(title)}\n\n${block(help)}`;

function operatorSections(): string[] {
  const [, overview = '', ...others] = readProjectFile('ops/items/help.txt').split(/^== .*\n/m);
  return [block(overview), ...others.map((help) => section(/^\S+ \S+( --now)?/.exec(help)?.[0] ?? '', help))];
}

/** That program runs when it is imported. */
const packageHelp = (): string => /^const HELP = `([^`]+)`/m.exec(readProjectFile('release/command.mjs'))?.[1] ?? '';

export const commandsPage = (): string =>
  page(
    'Commands',
    'This page has the text that each command prints with `--help`.',
    '## How to run a command',
    HOW_TO_RUN,
    '### Create an API key',
    CREATE_KEY,
    '## Operate the service',
    ...operatorSections(),
    '## Work with items',
    'These commands use the HTTP API, so they work with every deployment.',
    block(CLIENT_HELP),
    ...Object.entries(COMMANDS).map(([name, command]) => section(`items ${name}`, helpOf(name, command))),
    '## Other commands',
    section('archive', ARCHIVE_HELP),
    section('check-files', CHECK_HELP),
    section('shards', SHARDS_HELP),
    section('npm run up', UP_HELP),
    section('npm run key', KEY_HELP),
    section('item-integration', packageHelp()),
  );
