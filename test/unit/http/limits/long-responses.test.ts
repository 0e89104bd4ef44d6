// Large items are escaped while they are sent, and a path cannot make a page large.
import { text as textOf } from 'node:stream/consumers';
import { EventEmitter } from 'node:events';
import fc from 'fast-check';
import type { FastifyReply } from 'fastify';
import { expect, test } from 'vitest';
import { MAX_PAGE_SLASHES } from '../../../../src/http/server/limits.ts';
import { MAX_RESPONSES_BYTES } from '../../../../src/http/server/memory-share.ts';
import { escapedWith, jsonPieces, streamOf } from '../../../../src/http/server/response/long-response.ts';
import { NO_DETAILS } from '../../../../src/model/content.ts';
import { itemAt, itemJson, onOneLine } from '../../../../src/model/item.ts';
import { problemOf } from '../../../support/problem-of.ts';
import { sharedTestApp } from '../../../support/test-app.ts';

const service = await sharedTestApp({ maxContentBytes: 1_048_576 });
const { responseShare } = service.app;

test('an item that is escaped in parts is the same as one that is escaped at once', async () => {
  const unit = fc.string({
    unit: fc.constantFrom('a', 'ä', '€', '😀', '"', '\\', '\n', '\r', '\0', '\u2028'),
    minLength: 1,
  });
  const reply = { server: service.app, raw: new EventEmitter() } as unknown as FastifyReply;
  const property = fc.asyncProperty(unit, fc.constantFrom('string', 'json'), async (repeated, kind) => {
    const content = { kind, text: repeated.repeat(140_000 / repeated.length) };
    const item = itemAt({ ms: 1, seq: 2, partition: 3 }, { content, details: NO_DETAILS }, 'shop');
    const sent = await textOf(streamOf(reply, escapedWith(onOneLine, jsonPieces(item))));
    expect(sent === onOneLine(itemJson(item))).toBe(true);
  });
  await fc.assert(property, { numRuns: 30 });
});

test.each(['/v1/items/ID', '/v1/items', '/v1/items/export?requests=true', '/item/ID'])(
  'a text takes memory for its own size in %s, not for that of its escapes',
  async (path) => {
    const { id } = (await service.save('\0'.repeat(100_000))).json<{ id: string }>();
    const unread = Object.assign(new EventEmitter(), { destroyed: false });
    responseShare.hold(MAX_RESPONSES_BYTES - 200_000, unread);
    const { statusCode, body } = await service.get(path.replace('ID', id));
    unread.emit('close');
    expect([statusCode, body.includes('\\u0000'.repeat(100_000))]).toEqual([200, true]);
    await expect.poll(() => responseShare.rejectWhenFull(MAX_RESPONSES_BYTES)).toBeUndefined();
  },
);

test('a page whose path has too many slashes is refused, because each would make all its links longer', async () => {
  expect((await service.get(`${'/'.repeat(MAX_PAGE_SLASHES)}docs`)).statusCode).toBe(200);
  problemOf(await service.get(`${'/'.repeat(MAX_PAGE_SLASHES + 1)}docs`), 414, 'uri-too-long');
});
