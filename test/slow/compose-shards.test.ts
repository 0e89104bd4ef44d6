// Compose goes from one Redis master to three under load, with the commands of docs/redis.md#several-redis-masters.
import { expect, test } from 'vitest';
import { composeStack, dockerAnswers } from '../support/compose.ts';
import { atEnd } from '../support/ending.ts';
import { expectStoredOnce, statusOfPost, expectUnnoticed } from '../support/http-load.ts';

const stack = await composeStack();
if (dockerAnswers()) atEnd(() => stack.shell('SHARDS=3 docker compose down --volumes'));
const apply = 'sh ops/compose/restart-instances.sh && docker compose up --wait';

test('SHARDS=3 without SHARDS_BEFORE is rejected, and the service keeps running', async () => {
  await expect(stack.shell(`export SHARDS=3; ${apply}`)).rejects.toThrow('SHARDS_BEFORE=1 until they have moved');
  expect(await statusOfPost(stack.url, 'before')).toBe(201);
});

// It replaces all instances twice.
const timeout = 1_200_000;
test(
  'items move from one master to three without client errors, and the old containers are removed',
  { timeout },
  async () => {
    const move = `export SHARDS=3 SHARDS_BEFORE=1; ${apply}
    docker compose run --rm shards import
    unset SHARDS_BEFORE; ${apply}
    docker compose run --rm shards`;
    await expectUnnoticed(
      stack.url,
      async () => expect((await stack.shell(move)).match(/: 2 replicas, 4 partitions/g)).toHaveLength(6),
      { clients: 4 },
    );
    await expectStoredOnce(stack.url, ['before']);
    expect(await statusOfPost(stack.url, 'before')).toBe(409);
    expect(await stack.containers('redis-1')).toEqual([]);
  },
);
