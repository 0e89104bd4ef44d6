// The update with a stop, by the commands that the refused update prints, from the oldest stored data on Redis 8.6.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ItemsClient } from '../../client/index.ts';
import { needDocker } from '../support/compose.ts';
import { commandsOf, operatorsClone } from '../support/operator.ts';
import { NEWEST_8_6 } from '../support/redis-versions.ts';
import { FOLDER, readLedger } from '../support/released/archive.ts';
import { FILES } from '../support/released/ledger.ts';
import { postJson } from '../support/steady-senders.ts';

needDocker();

const OLDEST = 'e2ab88c';
/** In place of an old instance: a container that only has an old version number. */
const STAND_IN = {
  services: {
    api: {
      command: ['sleep', 'infinity'],
      healthcheck: { disable: true },
      volumes: ['./old.own.json:/app/package.json:ro'],
    },
  },
};

test('the refusal changes nothing, and its commands bring every item along', { timeout: 1_800_000 }, async () => {
  const { run, attempt, write, url, dir, env } = await operatorsClone({ LOG_LEVEL: 'warn', MONITORING: '0' });
  write('stand-in.own.json', STAND_IN);
  writeFileSync(join(dir, 'old.own.json'), '{ "version": "0.0.1" }', { mode: 0o644 });
  await run(`export REDIS_IMAGE=redis:8.6.3
    tar -xzf '${join(FOLDER, OLDEST, 'data.tgz')}' --strip-components=3 ${FILES}
    docker compose run --rm -T secrets
    tar -c appendonlydir | docker compose run --rm -T --no-deps redis-1 sh /ops/redis/restore.sh
    docker compose up --wait redis-1 redis-2 redis-3 sentinel-1 sentinel-2 sentinel-3
    docker compose -f docker-compose.yml -f stand-in.own.json up --detach --no-deps api`);

  const state = (): Promise<string> => run('cat .env; ls; docker compose ps --quiet | sort');
  const before = await state();
  const { isSuccess, output } = await attempt('./items update --yes');
  expect([isSuccess, await state()]).toEqual([false, before]);
  const image = `${env['COMPOSE_PROJECT_NAME']}-api`;
  expect(await attempt(`docker run --rm ${image} update-check | docker compose exec -T api sh`)).toEqual({
    isSuccess: false,
    output: expect.stringMatching(/is older than [^]*kubectl -n items delete deployment/) as string,
  });
  const printed = /and start this version:\n((?: {2}.*\n)+)/.exec(output)?.[1]?.replaceAll(/^ {2}/gm, '') ?? output;
  expect(printed).toBe(commandsOf('operations.md', 'Stop, and start the new version'));
  await run(printed);

  expect(await run('docker compose ps --format "{{.Image}}" | grep ^redis: | sort -u')).toBe(`${NEWEST_8_6}\n`);
  const { items, extra = [] } = readLedger(OLDEST);
  const listed = (await Array.fromAsync(new ItemsClient({ baseUrl: url }).list())).flatMap((page) => page.items);
  expect(listed.map(({ id }) => id).toSorted()).toEqual([...items, ...extra].map(({ id }) => id).toSorted());
  const contents = new Map(listed.map(({ id, content }) => [id, content]));
  expect(items.map(({ id }) => contents.get(id))).toEqual(items.map(({ content }) => content));
  const statusOf = async (content: unknown) => (await postJson(`${url}/v1/items`, JSON.stringify({ content }))).status;
  expect([await statusOf(items[0]?.content), await statusOf('saved after the update')]).toEqual([409, 201]);
});
