// POST /v1/events/matches: which recent events a filter would take, and what a push would send, before it is saved.
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import pLimit from 'p-limit';
import { z } from 'zod';
import { FileError, jsonIn } from '../../../lib/json-file/json-file.ts';
import type { Item } from '../../../model/item.ts';
import type { ListCursor } from '../../../model/ports.ts';
import { inSpace, MANY_SPACES, spaceOf } from '../../../model/space.ts';
import { yieldIfDue, type Steps } from '../../../lib/slices.ts';
import { warningsOf } from '../../../features/delivery/filter-warnings.ts';
import { meetsAll, orderKey, where } from '../../../features/delivery/item-filter.ts';
import { listOptionsFor, takesSource, takesSpace } from '../../../features/delivery/taken-spaces.ts';
import { isOperator, spaceIn } from '../../admission/access/authentication.ts';
import type { BodyOf } from '../contract/body-of.ts';
import type * as schemas from '../contract/event-schemas.ts';
import { parseBody } from '../../server/request/validation.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { previewOf } from '../../../features/delivery/templates/body-preview.ts';
import { readBody } from '../../server/request/json-body.ts';
import { matchesBody, triedPush } from './event-requests.ts';
import { NO_STORE, rejectUnlessAdmin, subscriptionsFor, timeFor } from './event-view.ts';
import type { EventRouteDeps } from './deps.ts';

export const MAX_READ_ITEMS = 1_000;
export const MAX_READ_MS = 2_000;
const PAGE_ITEMS = 100;
/** Each condition reads each item. */
export const MAX_CONDITIONS = 100;
export const MAX_PATH_LENGTH = 1_000;
/** Of the items that are kept for the response. Reading ends there. */
export const MAX_KEPT_BYTES = 16_777_216;
/** Each one holds a page of items, and those that it keeps. Others wait. */
const MAX_AT_ONCE = 2;

const config = { scope: 'items:read' as const };
const conditions = where
  .refine(({ length }) => length <= MAX_CONDITIONS, `must have at most ${MAX_CONDITIONS} field paths`)
  .refine(
    (all) => all.every(({ text }) => text.length <= MAX_PATH_LENGTH),
    `a field path must have at most ${MAX_PATH_LENGTH} characters`,
  );
const filterFields = z.object({
  where: conditions.default([]),
  orderKey: orderKey.max(MAX_PATH_LENGTH).optional(),
  push: triedPush.optional(),
});

/** Read like the subscriptions file, in which a long number keeps its digits. */
function filterIn(body: unknown): z.output<typeof filterFields> {
  try {
    return parseBody(filterFields, jsonIn(String(body)));
  } catch (error) {
    throw error instanceof FileError ? new ProblemError('malformed-json', error.message) : error;
  }
}

/** The result of the steps, or undefined if they are no longer wanted. */
async function unlessLate<Result>(steps: Steps<Result>, isLate: () => boolean): Promise<Result | undefined> {
  for (;;) {
    await yieldIfDue();
    const step = steps.next();
    if (step.done === true) return step.value;
    if (isLate()) return undefined;
  }
}

export function matchesRoute(app: FastifyInstance, deps: EventRouteDeps): void {
  const inTurn = pLimit(MAX_AT_ONCE);
  app.post('/v1/events/matches', { config }, (request, reply) => {
    const endMs = deps.nowMs() + MAX_READ_MS;
    return inTurn(() => respond(request, reply, endMs));
  });

  async function respond(request: FastifyRequest, reply: FastifyReply, endMs: number): Promise<FastifyReply> {
    await yieldIfDue();
    const {
      limit,
      space: asked,
      spaces,
      sources: names = asked && ['notices'],
    } = await readBody(matchesBody, request.body);
    if (asked !== undefined && !isOperator(request))
      throw new ProblemError('forbidden', 'only an API key that manages all subscriptions can read notices', {
        headers: { 'www-authenticate': 'Bearer realm="items"' },
      });
    if (spaces !== undefined) rejectUnlessAdmin(request, deps);
    const space = spaces === undefined ? (asked ?? spaceIn(request)) : MANY_SPACES;
    const { push, ...rules } = filterIn(request.body);
    const filter = { ...rules, space, spaces, sources: names?.map((name) => inSpace(space, name)) };
    app.responseShare.rejectWhenFull();

    const isWanted = (): boolean => !reply.raw.destroyed;
    const isLate = (): boolean => deps.nowMs() >= endMs || !isWanted();
    const [taken, leftOut]: [Item[], Item[]] = [[], []];
    let [read, examined, matching, keptBytes, reachedMs] = [0, 0, 0, 0, Date.now()];
    let from: ListCursor | 'desc' | null = 'desc';
    // A request that has waited for its turn still reads one page.
    reading: while (from !== null && read < MAX_READ_ITEMS && isWanted() && (read === 0 || !isLate())) {
      const page = await deps.store.list(from, PAGE_ITEMS, { ...listOptionsFor(filter), isWanted });
      for (const item of page.items) {
        if (takesSource(filter, item.source)) {
          const isTaken = await unlessLate(meetsAll(filter.where, item), isLate);
          if (isTaken === undefined || keptBytes > MAX_KEPT_BYTES) break reading;
          const list = isTaken ? taken : leftOut;
          if (list.length < limit) {
            list.push(item);
            keptBytes += (item.content.bytes ?? item.content.text).length;
          }
          examined++;
          if (isTaken) matching++;
        }
        reachedMs = Date.parse(item.createdAt);
      }
      read += Math.max(1, page.items.length);
      from = page.next;
    }

    const visible = await subscriptionsFor(request, deps);
    const senders = deps.senders().filter((sender) => takesSpace(filter, spaceOf(sender)));
    const preview = push && (await previewOf(push, taken, deps));
    await yieldIfDue();
    const warnings = warningsOf(filter, senders, [...taken, ...leftOut]);
    return reply.headers(NO_STORE).send({
      examined,
      matching,
      taken: await deps.events.summariesOf(taken, visible),
      leftOut: await deps.events.summariesOf(leftOut, visible),
      reachedAt: from === null ? null : timeFor(space, reachedMs),
      warnings: [...warnings, ...(preview?.warnings ?? [])],
      ...(preview && { bodies: preview.bodies }),
    } satisfies BodyOf<typeof schemas.matches>);
  }
}
