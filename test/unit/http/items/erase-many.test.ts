// POST /v1/items/erase, and the client that uses it.
import { expect, test, vi } from 'vitest';
import { ItemsClient } from '../../../../client/index.ts';
import { ServiceFailure } from '../../../../src/model/errors.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { sharedTestApp } from '../../../support/test-app.ts';

const service = await sharedTestApp();
const erase = (body: object) => service.post(JSON.stringify(body), {}, '/v1/items/erase');
const save = async (content: string): Promise<string> =>
  (await service.post(JSON.stringify({ content }))).json<{ id: string }>().id;

/** Each request confirms only its first item. */
function confirmingOne() {
  const { erasure } = service.items;
  return vi
    .spyOn(erasure, 'eraseAll')
    .mockImplementation(async ([first, ...others]) => [
      await erasure.erase(first!),
      ...others.map(() => new ServiceFailure('not-replicated', 'too late')),
    ]);
}

test('each id gets one outcome', async () => {
  const id = await save('twice');
  expect((await erase({ ids: [id, '9-9-0', id] })).json()).toEqual({ erased: [id], absent: ['9-9-0'] });
});

test.each([
  ['an invalid id', ['1-0-0\r'], '/ids/1'],
  ['too many ids', Array.from({ length: 1_000 }, (_, n) => `${n}-7-0`), '/ids'],
])('with %s, nothing is erased', async (name, others, pointer) => {
  const id = await save(name);
  expect(problemOf(await erase({ ids: [id, ...others] }), 422, 'validation-failed').errors).toMatchObject([
    { pointer },
  ]);
  expect((await service.get(`/v1/items/${id}`)).statusCode).toBe(200);
});

test('one item that is not confirmed makes it a 503, which names the others', async () => {
  using _ = confirmingOne();
  const ids = [await save('first'), await save('second')];
  expect(problemOf(await erase({ ids }), 503, 'not-replicated')).toMatchObject({ erased: [ids[0]], absent: [] });
});

test('the client asks only for the rest, so that it ends although each request reaches its deadline', async () => {
  using spy = confirmingOne();
  const ids = [await save('a'), await save('b'), await save('c')];
  const client = new ItemsClient({
    baseUrl: 'http://localhost',
    retry: false,
    async fetch(_url, init) {
      const { body, statusCode } = await erase(JSON.parse(init?.body as string) as object);
      return new Response(body, { status: statusCode });
    },
  });
  expect((await client.deleteAll(ids)).erased.toSorted()).toEqual(ids.toSorted());
  expect(spy.mock.calls.map(([positions]) => positions.length)).toEqual([3, 2, 1]);
});
