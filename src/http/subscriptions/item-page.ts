// Pages of subscriptions and items, which need no JavaScript. Browsers ask for the API key as a password.
import { parse } from 'node:querystring';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { formatItemId, itemJson, type ItemPosition, parseItemId } from '../../items/item.ts';
import type { ParkedItem } from '../../subscriptions/deliveries.ts';
import { pageWith } from '../routes/problem-pages.ts';
import { spaceIn } from '../access/authentication.ts';
import { addBodyParser } from '../request/body-parser.ts';
import { HTML } from '../response/responses.ts';
import { findItems, historyOf, type ItemHistory } from './item-history.ts';
import { type StateDeps, statesOf } from './subscription-states.ts';

const HEADERS = {
  'content-type': HTML,
  'cache-control': 'no-store',
  'content-security-policy':
    "default-src 'none'; style-src 'unsafe-inline'; img-src data:; base-uri 'none'; form-action 'self'; frame-ancestors 'none'",
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
};
const PAGE = {
  config: { scope: 'items:read' as const, isPage: true, statusCodes: [200, 401, 403, 404, 429, 500, 503] },
};

/** Parked items of each subscription. `items parked` lists all. */
const MAX_PARKED = 20;

const FORM = `<form method="post" action="/item">
<p><label>Id, deduplication key or content of an item<br><textarea name="text" rows="3" cols="60" required></textarea></label>
<p><button>Find</button>
</form>`;

const send = (reply: FastifyReply, title: string, text: string): FastifyReply =>
  reply.headers(HEADERS).send(pageWith(title, `${text}\n${FORM}`));

const notFound = (reply: FastifyReply): FastifyReply =>
  send(reply.code(404), 'No such item', '<p>No item has this id, deduplication key or content, or it was erased.');

export async function itemPage(app: FastifyInstance, deps: StateDeps): Promise<void> {
  addBodyParser(app, 'application/x-www-form-urlencoded', (bytes) => bytes.toString());
  const sendItem = async (request: FastifyRequest, reply: FastifyReply, position: ItemPosition | null) => {
    const item = position && (await deps.store.find(position, spaceIn(request)));
    if (position === null || item === null) return notFound(reply);
    const history = await historyOf(request, deps, position);
    const content = 'contentExpired' in item ? 'Its content has expired.' : itemJson(item);
    return send(reply, `Item ${history.id}`, `${textOf(history)}\n<h2>Content</h2>\n<pre>${escaped(content)}</pre>`);
  };

  app.get('/item', PAGE, async (request, reply) => {
    const states = await statesOf(request, deps);
    const parked = await Promise.all(
      states.map(
        async ({ name, parked: count }) =>
          [name, count === 0 ? [] : (await deps.deliveries.parked(name, null, MAX_PARKED)).items] as const,
      ),
    );
    return send(
      reply,
      'Subscriptions and items',
      `${tableOf(states)}\n${parked.map(([name, items]) => parkedList(name, items)).join('')}`,
    );
  });

  // Not in the address, because addresses are logged.
  app.post('/item', PAGE, async (request, reply) => {
    const { text = '' } = parse((request.body as string | undefined) ?? '');
    // Browsers send line breaks as CR LF.
    const found = await findItems(request, deps, String(text).replaceAll('\r\n', '\n'));
    const [first = null] = found;
    if (found.length <= 1) return sendItem(request, reply, first);
    const links = found.map((one) => `<li>${linkTo(formatItemId(one))}`);
    return send(reply, `${found.length} items`, `<ul>\n${links.join('\n')}\n</ul>`);
  });

  app.get('/item/:id', PAGE, (request, reply) =>
    sendItem(request, reply, parseItemId((request.params as { readonly id: string }).id)),
  );
}

function tableOf(states: Awaited<ReturnType<typeof statesOf>>): string {
  const rows = states.map((one) => {
    const { lastFailure: failure, oldestUnfinishedAt: oldest } = one;
    const cells = [
      escaped(one.name),
      [one.problem === null ? one.state : `${one.state}: ${one.problem}`, ...one.warnings].map(escaped).join('<br>'),
      oldest === null ? '' : `since ${oldest}`,
      ...[one.unread, one.leased, one.waiting, one.parked, one.missed].map((count) => count ?? ''),
      failure === null ? '' : `${linkTo(failure.id)} ${escaped(failure.error)}`,
    ];
    return `<tr><td>${cells.join('<td>')}`;
  });
  return `<table>
<tr><th>Subscription<th>State<th>Behind<th>Unread<th>At workers<th>Waiting<th>Parked<th>Missed<th>Last failure
${rows.join('\n')}
</table>`;
}

/** The oldest parked items, and why. */
function parkedList(name: string, items: readonly ParkedItem[]): string {
  if (items.length === 0) return '';
  const lines = items.map(({ position, reason }) => `<li>${linkTo(formatItemId(position))} ${escaped(reason)}`);
  return `<h2>Parked in ${escaped(name)}</h2>\n<ul>\n${lines.join('\n')}\n</ul>\n`;
}

const linkTo = (id: string): string => `<a href="/item/${id}">${id}</a>`;

function textOf({ id, createdAt, repeats, deliveries }: ItemHistory): string {
  const again = repeats.reduce((sum, { count }) => sum + count, 0);
  const differing = repeats.reduce((sum, one) => sum + one.differing, 0);
  const last = repeats.at(-1)?.at;
  const rows = deliveries.map(({ subscription, state, outcome: ending, dueAt, attempts }) => {
    const shown = state === 'finished' ? `finished: ${ending ?? 'outcome unknown'}` : state;
    const lines = attempts.map(({ attempt, at, outcome }) => `${attempt}: ${at} ${escaped(outcome)}`);
    return `<tr><td>${escaped(subscription)}<td>${shown}${dueAt === null ? '' : ` until ${dueAt}`}<td>${lines.join('<br>')}`;
  });
  return `<p>Saved ${createdAt}. <a href="/item/${id}">Link to this page</a>
<p>${again === 0 ? 'Not sent again lately.' : `Sent again ${again === 1 ? 'once' : `${again} times`}, last ${last}${differing === 0 ? '' : `, ${differing} of them with another content`}.`}
<h2>Subscriptions</h2>
<table>
<tr><th>Name<th>State<th>Attempts, if one failed
${rows.join('\n')}
</table>`;
}

const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };
const escaped = (text: string): string => text.replaceAll(/[&<>"]/g, (char) => ENTITIES[char] ?? char);
