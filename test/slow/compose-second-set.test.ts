// The sections of the manual that need a second deployment, word for word with real compose and real events.
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { SOURCES } from '../../stack/events.ts';
import { pour } from '../../stack/pour.ts';
import { needDocker } from '../support/compose.ts';
import { commandsOf, operatorsClone } from '../support/operator.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

needDocker();

const ITEMS_COMMAND = `'${process.execPath}' '${join(import.meta.dirname, '../../client/cli/main.ts')}'`;
const SLOW = { timeout: 1_800_000 };
const EVENTS = 200;

const first = await operatorsClone({ MONITORING: '0', INSTANCES: '1' });
/** Only for its name, its free ports and its removal at the end. */
const second = await operatorsClone({});
const copy = temporaryFolder('copy');
chmodSync(copy, 0o777);

/** Runs commands of the manual, with the names of this test. */
const follow = (commands: string): Promise<string> =>
  first.run(
    commands
      .replaceAll(/^([A-Z_]+)=.*$/gm, (line, name: string) =>
        name in second.env ? `${name}=${second.env[name]}` : line,
      )
      .replaceAll('/mnt/backup/archive', copy)
      .replaceAll('npx --no-install items', ITEMS_COMMAND)
      .replaceAll('http://localhost:8080', first.url)
      .replaceAll('http://localhost:8081', second.url),
  );
const inSecond = (commands: string): string => commands.replaceAll('docker compose', '$& --env-file second.env');
const restoring = commandsOf('backup.md', 'Restore into a second deployment').trim().split('\n');
const itemsAt = async (baseUrl: string) =>
  (await Array.fromAsync(new ItemsClient({ baseUrl }).list())).flatMap(({ items }) => items);
const contentsAt = async (url: string) => (await itemsAt(url)).map(({ content }) => JSON.stringify(content)).toSorted();

test('a second deployment gets the backup and a copy of the archive, and then has all items', SLOW, async () => {
  first.write('keys/sources.json', { sources: SOURCES });
  await follow('docker compose up --wait');
  await pour(first.url, { first: 0, count: EVENTS });
  await follow('docker compose run --rm -T operator sh /ops/redis/settled.sh 2');
  await follow(commandsOf('backup.md', 'Back up by hand'));
  // It writes a last journal file.
  await follow('docker compose stop archiver');
  // The files belong to the user of the container.
  onTestFinished(async () => {
    await follow(`docker compose run --rm --no-deps -v ${copy}:/copy archiver find /copy -mindepth 1 -delete`);
  });
  await follow(commandsOf('backup.md', 'Back up by hand', 1));

  await follow(restoring.join('\n'));
  const checked = await follow(commandsOf('backup.md', 'Restore into a second deployment', 1));
  expect(checked).toContain('The archive is whole.');
  expect(checked).toContain(`Segments have ${EVENTS} items`);
  const items = await itemsAt(first.url);
  expect(items).toHaveLength(EVENTS);
  expect(await itemsAt(second.url)).toEqual(items);

  const [digest, compare = ''] = commandsOf('backup.md', 'Compare two Redis nodes').trim().split('\n');
  await follow(`${digest}\n${inSecond(compare)}`);
  await new ItemsClient({ baseUrl: first.url }).save('only in the first set');
  await expect(follow(`${digest}\n${inSecond(compare)}`)).rejects.toThrow(/^[<>] /m);
});

test('everything can be copied to a new deployment with another layout', SLOW, async () => {
  await follow(inSecond('docker compose down --volumes'));
  await follow(`echo INDEX_BUCKETS=65536 >>second.env\n${restoring.at(-1)}`);
  await follow(commandsOf('operations.md', 'Copy everything to a new deployment'));
  expect(await contentsAt(second.url)).toEqual(await contentsAt(first.url));
});
