// /item: subscriptions and items on pages that need no JavaScript. Browsers ask for the API key as a password.
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { formatItemId, type ItemPosition, parseItemId } from '../../../model/log-id.ts';
import { compact } from '../../../model/original.ts';
import { fieldIn } from '../../../features/search/form-field.ts';
import { spaceIn } from '../../admission/access/authentication.ts';
import { reachedAt } from '../../admission/access/forwarded.ts';
import { rejectFormsOfOtherWebsites } from '../../admission/access/other-websites.ts';
import { READ_OWN, unlessOfOthers } from '../../admission/access/own-items.ts';
import { firstMatches } from '../events/search-route.ts';
import { addBodyParser } from '../../server/request/body-parser.ts';
import { bodyOf, escapedWith, jsonPieces, type Piece } from '../../server/response/long-response.ts';
import { HTML } from '../../server/response/responses.ts';
import { findItems, historyOf, type ItemHistory } from './item-history.ts';
import { type StateDeps, statesOf } from './subscription-states.ts';
import { escaped, plainPage, tableWith } from '../pages/page.ts';

const HEADERS = {
  // With `no-referrer`, browsers send our own form with `Origin: null`.
  'referrer-policy': 'same-origin',
  'content-type': HTML,
  'cache-control': 'no-store',
};
const PAGE = { config: { scope: READ_OWN, isPage: true } };

const PARKED_PER_PAGE = 20;
const MAX_FOUND = 50;
const CONTENT_START = '<pre class="card padded">';

const FORM = `<form class="card padded" method="post" action="/item">
<label for="text">Find an item by its id, its deduplication key, or any text in it</label>
<textarea class="field" id="text" name="text" rows="2" required></textarea>
<p><button class="button primary">Find</button>
</form>`;

export async function itemPage(app: FastifyInstance, deps: StateDeps): Promise<void> {
  /** `content` follows `CONTENT_START` in the text. */
  function send(reply: FastifyReply, title: string, text: string, content: readonly Piece[] = []): FastifyReply {
    // Not relative, because scripts read these links, too.
    const root = `${reachedAt(reply.request, deps).prefix}/`;
    const { html, headers } = plainPage(root, title, text, { 'form-action': "'self'" });
    const at = content.length === 0 ? 0 : html.indexOf(CONTENT_START) + CONTENT_START.length;
    const body = bodyOf(reply, [html.slice(0, at), ...escapedWith(escaped, content), html.slice(at)]);
    return reply.headers({ ...headers, ...HEADERS }).send(body);
  }
  const notFound = (reply: FastifyReply): FastifyReply =>
    send(reply.code(404), 'No such item', `<p>No item has this id, key or text, or it was erased.</p>\n${FORM}`);
  addBodyParser(app, 'application/x-www-form-urlencoded', (bytes) => bytes);
  const sendItem = async (request: FastifyRequest, reply: FastifyReply, position: ItemPosition | null) => {
    const item = position && unlessOfOthers(request, await deps.store.find(position, spaceIn(request)).then(compact));
    if (position === null || item === null) return notFound(reply);
    const history = await historyOf(request, deps, position, item);
    const content = 'contentExpired' in item ? ['Its content has expired.'] : jsonPieces(item);
    const text = `${textOf(history)}\n<h2>Content</h2>\n${CONTENT_START}</pre>\n${FORM}`;
    return send(reply, `Item ${history.id}`, text, content);
  };

  app.get('/item', PAGE, async (request, reply) => {
    const states = await statesOf(request, deps);
    const { parked: only, after } = request.query as Readonly<Record<string, unknown>>;
    const from = typeof after === 'string' ? parseItemId(after) : null;
    const listed = states.filter(({ name, parked }) => parked > 0 && (only === undefined || name === only));
    const lists = [];
    // One after the other, because each reads a page of contents.
    for (const state of listed) lists.push(await parkedList(deps, state, from));
    const about = '<p>This page needs no JavaScript. <a href="/console/events">The console</a> shows more.</p>';
    return send(reply, 'Subscriptions and items', [about, FORM, tableOf(states), ...lists].join('\n'));
  });

  const search = {
    ...PAGE,
    onRequest: async (request: FastifyRequest) => rejectFormsOfOtherWebsites(request, deps.corsOrigins),
  };
  // Not in the address, because addresses are logged.
  app.post<{ Body: Buffer | undefined }>('/item', search, async (request, reply) => {
    const text = await deps.events.run(fieldIn(request.body ?? Buffer.alloc(0), 'text'));
    const exact = await findItems(request, deps, text);
    if (exact.length === 1) return sendItem(request, reply, exact[0] ?? null);
    const { events, isComplete } = await firstMatches(request, deps, text, MAX_FOUND);
    const previews = new Map(exact.map((position) => [formatItemId(position), '']));
    for (const { id, source, type, preview } of events) previews.set(id, [source, type, preview].join(' '));
    const [first = ''] = previews.keys();
    if (isComplete && previews.size <= 1) return sendItem(request, reply, parseItemId(first));
    const rows = [...previews].map(([id, preview]) => [linkTo(id), escaped(preview)]);
    const rest = isComplete
      ? ''
      : '<p>There may be more. <a href="/console/events">The console</a> searches all items.</p>';
    return send(reply, `${rows.length} found`, [tableWith('Found', ['Item', 'Content'], rows), rest, FORM].join('\n'));
  });

  app.get('/item/:id', PAGE, (request, reply) =>
    sendItem(request, reply, parseItemId((request.params as { readonly id: string }).id)),
  );
}

type State = Awaited<ReturnType<typeof statesOf>>[number];

function tableOf(states: readonly State[]): string {
  const rows = states.map((one) => {
    const { lastFailure: failure, oldestUnfinishedAt: oldest } = one;
    return [
      escaped(one.name),
      [one.problem === null ? one.state : `${one.state}: ${one.problem}`, ...one.warnings].map(escaped).join('<br>'),
      oldest === null ? '' : `since ${timeText(oldest)}`,
      ...[one.unread, one.leased, one.waiting, one.parked, one.missed].map((count) => count ?? ''),
      failure === null ? '' : `${linkTo(failure.id)} ${escaped(failure.error)}`,
    ];
  });
  const titles = [
    'Subscription',
    'State',
    'Behind',
    'Unread',
    'At workers',
    'Waiting',
    'Parked',
    'Missed',
    'Last failure',
  ];
  return tableWith('Subscriptions', titles, rows);
}

/** A page of parked items, oldest first, and why they are parked. */
async function parkedList(
  { deliveries }: StateDeps,
  { name, parked }: State,
  after: ItemPosition | null,
): Promise<string> {
  const { items, next } = await deliveries.parked(name, after, PARKED_PER_PAGE);
  const rows = items.map(({ position, reason }) => [linkTo(formatItemId(position)), escaped(reason)]);
  const title = `Parked in ${escaped(name)}`;
  const list = `<h2>${title}</h2>\n${tableWith(title, ['Item', 'Error'], rows)}`;
  if (next === null) return list;
  const query = escaped(new URLSearchParams({ parked: name, after: formatItemId(next) }).toString());
  return `${list}\n<p>These are ${rows.length} of ${parked}. <a href="/item?${query}">Newer ones</a></p>`;
}

const linkTo = (id: string): string => `<a href="/item/${id}">${id}</a>`;

const timeText = (time: string | null): string =>
  time === null ? '' : `<time datetime="${time}">${time.slice(0, 19).replace('T', ' ')} UTC</time>`;

function repeatsText(repeats: ItemHistory['repeats']): string {
  const count = repeats.reduce((sum, one) => sum + one.count, 0);
  if (count === 0) return 'Its sender has sent no duplicate lately.';
  const differing = repeats.reduce((sum, one) => sum + one.differing, 0);
  const times = `Its sender sent it again ${count === 1 ? 'once' : `${count} times`}, last at ${timeText(repeats.at(-1)?.at ?? null)}.`;
  return differing === 0 ? times : `${times} Duplicates with other content: ${differing}.`;
}

function textOf({ id, createdAt, repeats, deliveries }: ItemHistory): string {
  const rows = deliveries.map(({ subscription, state, outcome: ending, dueAt, attempts }) => {
    const shown = state === 'finished' ? `finished: ${ending ?? 'outcome unknown'}` : state;
    const lines = attempts.map(({ attempt, at, outcome }) => `${attempt}: ${timeText(at)} ${escaped(outcome)}`);
    return [escaped(subscription), dueAt === null ? shown : `${shown} until ${timeText(dueAt)}`, lines.join('<br>')];
  });
  return `<p>Saved at ${timeText(createdAt)}. ${repeatsText(repeats)} <a href="/item/${id}">Link to this page</a></p>
<p><a class="button primary" href="/console/events/${id}">Open it in the console</a></p>
<h2>Subscriptions</h2>
${tableWith('Subscriptions', ['Name', 'State', 'Attempts, if one failed'], rows)}`;
}
