// Rejected webhooks in their first format can be accepted. They expire within days, so the data of a release cannot have them.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { historyService } from '../support/history-service.ts';
import { SOURCE_SECRET } from '../support/released/keys-folder.ts';

type Sample = {
  readonly writtenMs: number;
  readonly hashes: Record<string, Record<string, string>>;
  readonly sortedSets: Record<string, Record<string, number>>;
  readonly base64Strings: Record<string, string>;
};
/** The keys of Redis after two real webhooks, one of them compressed, a forged one and one without a signature. Never edit it. */
const sample = JSON.parse(readFileSync('test/support/released/kept-format-1.json', 'utf8')) as Sample;

test('the real ones become items, and the others are counted', async () => {
  const { client, redis } = await historyService({
    sources: { payments: { verify: { scheme: 'stripe', secretFile: 'secret' } } },
    files: { secret: SOURCE_SECRET },
  });
  // The times of the lists move to today. Those inside the records are signed, and stay.
  const ageMs = Date.now() - sample.writtenMs;
  const moved = (json: string): string => json.replaceAll(/(?<=Ms":)\d+/g, (ms) => String(Number(ms) + ageMs));
  for (const [key, fields] of Object.entries(sample.hashes))
    for (const [field, json] of Object.entries(fields)) await redis.hset(key, field, moved(json));
  for (const [key, members] of Object.entries(sample.sortedSets))
    for (const [member, position] of Object.entries(members)) await redis.zadd(key, position + ageMs * 1_000, member);
  for (const [key, text] of Object.entries(sample.base64Strings)) await redis.set(key, Buffer.from(text, 'base64'));

  const kept = { count: 3, valid: 2, notKept: [{ reason: 'no-signature', count: 1 }] };
  await expect.poll(() => client.sources()).toMatchObject([{ kept }]);
  expect(await client.source('payments').acceptKept()).toMatchObject({ saved: 2, invalid: 1 });
  const { value: page } = await client.list().next();
  expect(page?.items.map(({ content }) => content)).toEqual([
    { id: 'evt_1', name: 'Jürgen' },
    { id: 'evt_2', n: 1.5 },
  ]);
});
