// One item: how often it was sent again, and what became of it in each subscription.
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Note } from '../../../features/history/store.ts';
import { notesFor } from '../../../features/history/timeline.ts';
import { JsonValue } from '../../../model/body/json-value.ts';
import {
  eventWith,
  Identity,
  identityOf,
  NO_DETAILS,
  type NewItem,
  prepareIdentity,
  spareDigestOf,
} from '../../../model/content.ts';
import type { ExpiredItem, Item } from '../../../model/item.ts';
import { formatItemId, type ItemPosition, parseItemId } from '../../../model/log-id.ts';
import { spaceOf } from '../../../model/space.ts';
import { dueMsWithDelay } from '../../../features/delivery/delay.ts';
import type { ItemDelivery } from '../../../features/delivery/item-delivery.ts';
import type { SubscriptionDeps } from '../../../features/delivery/ports.ts';
import { findInSpace, findVisible, hasScope, sourceOf, spaceIn } from '../../admission/access/authentication.ts';
import {
  ifCertainlyOwn,
  onlyClientOf,
  READ_OWN,
  seesRepeatsOf,
  unlessOfOthers,
} from '../../admission/access/own-items.ts';
import type { BodyOf } from '../contract/body-of.ts';
import type * as schemas from '../contract/subscription-schemas.ts';
import { dedupKey } from '../items/item-body.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { JSON_TYPE } from '../../server/response/responses.ts';
import { maySeeNote, visibleNames } from '../../admission/access/subscription-access.ts';
import { readBody } from '../../server/request/json-body.ts';
import { timeOf } from '../common/responses.ts';
import { searchBody } from './subscription-bodies.ts';
import type { SubscriptionRouteDeps } from './deps.ts';

type Deps = SubscriptionRouteDeps & SubscriptionDeps;

const READ = { config: { scope: [...READ_OWN, 'items:deliver'] as const } };
const SEARCH = { config: { scope: READ_OWN } };
const NO_STORE = { 'content-type': JSON_TYPE, 'cache-control': 'no-store' };

export function historyRoutes(app: FastifyInstance, deps: Deps): void {
  app.get('/v1/items/:id/deliveries', READ, async (request, reply) => {
    const position = parseItemId((request.params as { readonly id: string }).id);
    // A worker gets the items of other clients.
    const isLimited = onlyClientOf(request) !== undefined && !hasScope(request, 'items:deliver');
    const item = position && (await (isLimited ? findVisible : findInSpace)(request, deps.store, position));
    // While no key has a space, it also says what became of an erased item.
    if (position === null || (item === null && (isLimited || haveKeysSpaces(request, deps))))
      throw new ProblemError('item-not-found', 'no item has this id');
    const history = await historyOf(request, deps, position, item);
    return reply.headers(NO_STORE).send(JSON.stringify(history satisfies BodyOf<typeof schemas.history>));
  });

  app.post('/v1/items/search', SEARCH, async (request, reply) => {
    const { text } = await readBody(searchBody, request.body);
    const found = await findItems(request, deps, text);
    const histories = await Promise.all(
      found.map(async (position) =>
        historyOf(request, deps, position, await deps.store.find(position, spaceIn(request))),
      ),
    );
    return reply
      .headers(NO_STORE)
      .send(JSON.stringify({ items: histories } satisfies BodyOf<typeof schemas.histories>));
  });
}

export type ItemHistory = Awaited<ReturnType<typeof historyOf>>;

const haveKeysSpaces = (request: FastifyRequest, { keys }: SubscriptionRouteDeps): boolean =>
  spaceIn(request) !== '' || keys?.hasSpaces?.() === true;
const hasSpaces = (request: FastifyRequest, deps: SubscriptionRouteDeps): boolean =>
  haveKeysSpaces(request, deps) || deps.senders().some((sender) => spaceOf(sender) !== '');

/** `item` is what the client's space has at this position. After a content has expired, its space is not known. */
export async function visibleRepeats(
  request: FastifyRequest,
  deps: Deps,
  position: ItemPosition,
  item: Item | ExpiredItem | null,
) {
  const mayBeOfOthers = item === null || ('contentExpired' in item && hasSpaces(request, deps));
  return mayBeOfOthers || !seesRepeatsOf(request, item) ? [] : deps.deliveries.repeatsOf(position);
}

export async function historyOf(
  request: FastifyRequest,
  deps: Deps,
  position: ItemPosition,
  item: Item | ExpiredItem | null,
) {
  const { deliveries } = deps;
  const [repeats, all, names, kept] = await Promise.all([
    visibleRepeats(request, deps, position, item),
    deliveries.historyOf(position),
    visibleNames(request, deps),
    hasScope(request, 'items:read') ? deps.history.store.notesOf(position).catch(() => null) : null,
  ]);
  const visible = all.filter(({ subscription }) => names.has(subscription));
  return {
    id: formatItemId(position),
    createdAt: new Date(position.ms).toISOString(),
    repeats: repeats.map(({ atMs, count, differing }) => ({ at: timeOf(atMs), count, differing })),
    deliveries: visible.map(({ subscription, state, outcome: ending, dueMs, attempts, outdatedBy }) => ({
      subscription,
      state,
      outcome: ending,
      outdatedBy,
      dueAt: timeOf(dueMsWithDelay({ state, dueMs }, deps.subscriptionConfigs().get(subscription), position.ms)),
      attempts: attemptsJson(
        attempts,
        kept?.notes.filter(
          (note) => note.kind === 'attempt' && note.subscription === subscription && maySeeNote(request, note),
        ),
      ),
    })),
  };
}

function attemptsJson(attempts: ItemDelivery['attempts'], notes: readonly Note[] = []) {
  const matched = notesFor(attempts, notes);
  return attempts.map(({ atMs, attemptNumber, outcome }, i) => {
    const answer = matched[i]?.answer;
    return { attempt: attemptNumber, at: timeOf(atMs), outcome, ...(answer && { answer }) };
  });
}

/** Finds items of the space by their id, deduplication key or content, from any sender. Of an object, it finds the newest version. */
export async function findItems(
  request: FastifyRequest,
  { store, objects, senders, maxContentBytes }: Deps,
  text: string,
): Promise<ItemPosition[]> {
  const space = spaceIn(request);
  const position = parseItemId(text.trim());
  if (position !== null && unlessOfOthers(request, await store.find(position, space)) !== null) return [position];
  if (Buffer.byteLength(text) > maxContentBytes) return [];
  // An admin who saves in a space is none of its senders.
  const names = [...new Set([...senders(), sourceOf(request)])].filter((sender) => spaceOf(sender) === space);
  const [any] = names;
  // Once, because it depends on the space only, and takes long for a large content.
  const contents: Identity[] = [];
  if (any !== undefined)
    for (const item of contentsIn(text)) {
      await prepareIdentity(item, any);
      contents.push(identityOf(item, any));
    }
  const isKey = dedupKey.safeParse(text).success;
  const keyed = { content: { kind: 'string', text: '' }, details: { dedupKey: text } } as const;
  const identities = names.flatMap((name) => [
    ...(isKey ? [identityOf(keyed, name)] : []),
    ...contents.flatMap((content) => [content, eventWith(content, name)]),
    ...(store.hasOldDigests() ? contents.map(({ hex }) => new Identity(spareDigestOf(hex, name))) : []),
  ]);
  const found = await Promise.all([
    ...[...new Map(identities.map((identity) => [identity.hex, identity])).values()].map((one) => store.lookup(one)),
    ...(isKey ? names : []).map(async (name) => (await objects.newest(name, text))?.item ?? null),
  ]);
  const ids = new Set(found.flatMap((item) => ifCertainlyOwn(request, item)?.id ?? []));
  return [...ids].flatMap((id) => parseItemId(id) ?? []);
}

/** The text as a string, and as JSON if it is valid. */
function contentsIn(text: string): NewItem[] {
  const asString: NewItem = { content: { kind: 'string', text }, details: NO_DETAILS };
  const isJson = JsonValue.in(Buffer.from(text))?.isString === false;
  return isJson ? [asString, { content: { kind: 'json', text }, details: NO_DETAILS }] : [asString];
}
