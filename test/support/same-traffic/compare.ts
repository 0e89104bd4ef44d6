// Gives two versions the same traffic, one after the other, and compares what became of each event.
import { isDeepStrictEqual } from 'node:util';
import { expect } from 'vitest';
import { writtenDown } from '../../../chaos/journal/content-form.ts';
import { waitFor } from '../../../stack/wait.ts';
import type { Edit } from '../../simulation/controls.ts';
import { postJson } from '../steady-senders.ts';
import { deploy, type Deployment } from './deployment.ts';
import { moveOutOfRedis } from './full-redis.ts';
import { type Content, TRAFFIC } from './traffic.ts';

const OUTCOMES = [
  'acknowledged',
  'saved once',
  'pulled',
  'pushed',
  'pushed in order',
  'found',
  'erased',
  'rebuilt',
] as const;

/** The names of the events with each outcome. */
type Outcomes = Readonly<Record<(typeof OUTCOMES)[number], ReadonlySet<string>>>;

type Stored = { readonly id: string; readonly content?: unknown };

const SENT = Object.values(TRAFFIC).flatMap(({ contents }) => contents);
const NAME_OF_JSON = new Map(SENT.map((content) => [writtenDown(content), content.name]));
const SEARCHED = new Map(
  Object.values(TRAFFIC).flatMap(({ contents, searches }) =>
    searches === undefined ? [] : contents.slice(0, 2).map(({ name }) => [name, searches(name)] as const),
  ),
);

/** Leaves out contents that are not as they were sent, apart from their spelling. */
const namesOf = (contents: readonly unknown[]): string[] =>
  contents.flatMap((content) => NAME_OF_JSON.get(writtenDown(content)) ?? []);

/** A line for each outcome that events had only with the former commit, and not with this checkout, or that commit with `faults`. */
export async function lossesSince(commit: string, faults?: readonly Edit[]): Promise<string[]> {
  const [former, later] = [await outcomesOf(commit), await outcomesOf(faults && commit, faults)];
  const rows = Object.entries(TRAFFIC).map(([kind, { contents }]) => {
    const sent = new Set(namesOf(contents));
    const counts = OUTCOMES.map((outcome) => {
      const [before, after] = [sent.intersection(former[outcome]), sent.intersection(later[outcome])];
      return { outcome, text: `${outcome} ${before.size}/${after.size}`, lost: [...before.difference(after)] };
    });
    console.log(`${kind}, ${sent.size} events, former/later: ${counts.map(({ text }) => text).join(', ')}`);
    return { kind, counts, isVoid: sent.isDisjointFrom(former['saved once']) };
  });
  const unproved = [
    ...rows.filter(({ isVoid }) => isVoid).map(({ kind }) => kind),
    ...OUTCOMES.filter((outcome) => former[outcome].size === 0),
  ];
  expect(unproved, 'the former release leaves nothing to compare').toEqual([]);
  return rows.flatMap(({ kind, counts }) =>
    counts
      .filter(({ lost }) => lost.length > 0)
      .map(({ outcome, lost }) => `${kind}: ${lost.length} no longer ${outcome}, such as ${lost[0]}`),
  );
}

async function outcomesOf(commit: string | undefined, faults?: readonly Edit[]): Promise<Outcomes> {
  await using deployment = await deploy(commit, faults);
  const { pushes } = deployment;
  const [acknowledged, refused] = [new Set<string>(), new Set<string>()];
  for (const [kind, { contents, send, fillsRedis }] of Object.entries(TRAFFIC)) {
    // A full Redis may give up rejected webhooks.
    if (fillsRedis) await recoverRejected(deployment);
    const names = new Set(namesOf(await send(deployment, contents)));
    for (const { name } of contents) (names.has(name) ? acknowledged : refused).add(name);
    await waitFor(() => !deployment.isHolding(), { what: `the held webhooks of ${kind} were not saved` });
  }
  const pulled = await deliverAll(deployment);
  const stored = await listAll(deployment);
  const copies = Map.groupBy(namesOf(stored.map(({ content }) => content)), (name) => name).values();
  const pushed = new Set(namesOf(pushes.map(({ body }) => (JSON.parse(String(body)) as { content: unknown }).content)));
  return {
    // An event that is in several kinds of traffic must be acknowledged in each.
    acknowledged: acknowledged.difference(refused),
    'saved once': new Set(copies.flatMap((names) => (names.length === 1 ? names : []))),
    pulled: new Set(namesOf(pulled)),
    pushed,
    'pushed in order': inOrder([...pushed]),
    ...(await searchAndErase(deployment, stored)),
    rebuilt: await rebuild(deployment, stored),
  };
}

const listAll = async ({ client }: Deployment) => (await Array.fromAsync(client.list())).flatMap(({ items }) => items);

/** The events that a rebuild leaves as they were. The erased ones are saved again first, so that only the journal has them. */
async function rebuild(deployment: Deployment, stored: readonly Stored[]): Promise<Set<string>> {
  const contentsById = async () => new Map((await listAll(deployment)).map(({ id, content }) => [id, content]));
  const remaining = await contentsById();
  for (const { id, content } of stored)
    if (!remaining.has(id)) await postJson(`${deployment.url}/v1/items`, JSON.stringify({ content }));
  const before = await contentsById();
  await deployment.rebuild();
  const after = await contentsById();
  const changed = [...before, ...after].filter(([id]) => !isDeepStrictEqual(before.get(id), after.get(id)));
  return new Set(namesOf([...before.values()])).difference(new Set(namesOf(changed.map(([, content]) => content))));
}

/** The searched events are then only in the archive. */
async function searchAndErase(
  deployment: Deployment,
  stored: readonly Stored[],
): Promise<Pick<Outcomes, 'found' | 'erased'>> {
  const { client } = deployment;
  const searched = stored.flatMap(({ id, content }) => {
    const name = (content as Partial<Content> | undefined)?.name ?? '';
    const texts = SEARCHED.get(name);
    return texts === undefined ? [] : [{ id, name, texts }];
  });
  const ids = searched.map(({ id }) => id);
  await moveOutOfRedis(deployment, ids);
  const [found, erased] = [new Set<string>(), new Set<string>()];
  for (const { id, name, texts } of searched) {
    const finds = async (text: string): Promise<boolean> =>
      (await Array.fromAsync(client.searchEvents(text))).some(({ events }) => events.some((one) => one.id === id));
    if ((await Promise.all(texts.map(finds))).every(Boolean)) found.add(name);
    if ((await client.delete(id)) && (await client.get(id)) === null && !(await finds(name))) erased.add(name);
  }
  return { found, erased };
}

/** A rejected webhook counts as kept only if it can be saved after its secret is corrected. */
async function recoverRejected({ client, correctSecret }: Deployment): Promise<void> {
  correctSecret();
  await waitFor(async () => (await client.source('rotated').acceptKept()).invalid === 0, {
    what: 'the corrected secret did not apply',
    everyMs: 250,
  });
}

/** Pulls until no subscription has an unfinished item, and returns the pulled contents. */
async function deliverAll({ client, url }: Deployment): Promise<unknown[]> {
  const pulled: unknown[] = [];
  let done: string[] = [];
  async function isFinished(): Promise<boolean> {
    const { body } = await postJson(`${url}/v1/subscriptions/pulled/pull`, JSON.stringify({ max: 100, done }));
    const deliveries = body?.deliveries ?? [];
    pulled.push(...deliveries.map(({ item }) => item.content));
    done = deliveries.map(({ receipt }) => receipt);
    if (done.length > 0) return false;
    const unfinished = (await client.subscriptions()).filter(({ oldestUnfinishedAt }) => oldestUnfinishedAt !== null);
    // It becomes the cause of the timeout.
    if (unfinished.length > 0) throw new Error(JSON.stringify(unfinished));
    return true;
  }
  await waitFor(isFinished, { what: 'the deliveries did not end', everyMs: 20 });
  return pulled;
}

/** The changes that have overtaken no earlier change of their order. */
function inOrder(arrivals: readonly string[]): Set<string> {
  const latest = new Map<string, number>();
  const names = new Set<string>();
  for (const { name, order } of SENT) {
    if (order === undefined || arrivals.indexOf(name) < (latest.get(order) ?? 0)) continue;
    latest.set(order, arrivals.indexOf(name));
    names.add(name);
  }
  return names;
}
