// An instance is killed at a point of the save path. The same request to another one gets 201, and the item is saved
// once.
import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { describe, expect, inject, test } from 'vitest';
import { FAULT_POINTS } from '../../src/features/items/redis/save/save-store.ts';
import { loginSettings } from '../../stack/secrets.ts';
import { post as postTo } from '../support/http-load.ts';
import { ServiceProcess } from '../support/service-process.ts';

const ENTRY = fileURLToPath(new URL('../support/dying-service.ts', import.meta.url));
const SETTINGS = {
  REDIS_SENTINELS: inject('sentinels'),
  ...loginSettings(inject('secrets'), 'service'),
  REDIS_KEY_PREFIX: `test-${randomUUID()}:`,
  TRUST_PROXY: '127.0.0.1',
};

const SOME_ID: unknown = expect.any(String);

const survivor = new ServiceProcess(SETTINGS);
const survivorUrl = await survivor.ready();

type Answer = { readonly status: number; readonly body: { readonly id?: string; readonly item?: { id: string } } };

async function post(url: string, content: string, headers: Record<string, string> = {}): Promise<Answer> {
  const answer = await postTo(url, content, headers);
  return { status: answer.status, body: (await answer.json()) as Answer['body'] };
}

/** Repeats the request while the answer is 503, as a client should. On a busy machine, saves can be too late. */
async function postUntilSaved(url: string, content: string, headers?: Record<string, string>): Promise<Answer> {
  const answer = await post(url, content, headers);
  return answer.status === 503 ? postUntilSaved(url, content, headers) : answer;
}

/** The number of copies of a content in all partitions. */
async function timesStored(content: string): Promise<number> {
  const page = (await (await fetch(`${survivorUrl}/v1/items?limit=1000`)).json()) as { items: { content: string }[] };
  return page.items.filter((item) => item.content === content).length;
}

describe.each(FAULT_POINTS)('killed %s', (point) => {
  test.each([
    ['X-Attempt-Id', 'x-attempt-id'],
    ['Idempotency-Key', 'idempotency-key'],
  ])('with the same %s', async (_, header) => {
    await using dying = new ServiceProcess(SETTINGS, undefined, [ENTRY, point, '3']);
    const url = await dying.ready();
    const posted: { content: string; same: Record<string, string>; id: unknown }[] = [];
    do {
      const [content, same] = [randomUUID(), { [header]: randomUUID() }];
      const id = await post(url, content, same).then(
        // On a busy machine it can get 503, and may be saved.
        ({ body }) => body.id ?? SOME_ID,
        () => SOME_ID,
      );
      posted.push({ content, same, id });
      // It can send its last response before it is killed.
    } while (!dying.lines.some(({ msg }) => msg === 'died') && posted.length < 20);
    expect(await dying.ended()).toEqual({ code: null, signal: 'SIGKILL' });
    expect(dying.lines.at(-1)).toMatchObject({ msg: 'died', point });

    for (const { content, same, id } of posted) {
      expect(await postUntilSaved(survivorUrl, content, same)).toMatchObject({ status: 201, body: { id } });
      expect(await postUntilSaved(survivorUrl, content)).toMatchObject({ status: 409, body: { item: { id } } });
      expect(await timesStored(content)).toBe(1);
    }
  });
});
