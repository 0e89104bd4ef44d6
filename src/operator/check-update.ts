// What an update changes for this installation. The new version runs it with the settings of an instance, beside the old one.
import { readTextFile } from '../access/json-file.ts';
import { linesOf } from '../check/check-command.ts';
import type { Item } from '../items/item.ts';
import { parseItemId } from '../items/log-id.ts';
import type { ItemPage, ListCursor } from '../items/ports.ts';
import { inSpace, spaceOf } from '../items/space.ts';
import { type Config, loadConfig } from '../process/config.ts';
import { isBefore } from '../redis/data/going-back.ts';
import type { RedisStore } from '../redis/store.ts';
import { readSources } from '../sources/source-file.ts';
import { counted } from '../status/problems.ts';
import { readSubscriptions } from '../subscriptions/subscription-file.ts';
import { checkOwnFiles, entriesIn, openRecords, readRecords, withStore } from './installation.ts';
import type { Step } from './step.ts';
import { CHANGES, type Effect, type Installation } from './update-changes.ts';

/** The exit code if a handler or filter would lose something. */
export const LOSES = 4;
const RECENT_ITEMS = 200;
/** A page has fewer items if they are large, or those of other sources. */
const MAX_PAGES = 10;

export const effectsOf = (from: string, installation: Installation): Effect[] =>
  CHANGES.filter(({ since }) => isBefore(from, since)).flatMap(({ find }) => find(installation));

/** `VERSION`: the one that runs now. */
export const checkUpdate: Step = async ([from = ''], { env, readFile, say }) => {
  if (!/^\d+\.\d+\.\d+$/.test(from)) throw new Error('Name the version that runs now, such as 0.5.0.');
  const config = loadConfig(env, readFile);
  const files = checkOwnFiles(config);
  for (const line of linesOf(files)) say(line);
  if (files.mistakes.length > 0) throw new Error('The new version rejects the files above. Correct them first.');
  const isAnyNew = CHANGES.some(({ since }) => isBefore(from, since));
  const effects = isAnyNew
    ? effectsOf(from, await withStore(config, (store) => readInstallation(config, store, from)))
    : [];
  for (const { text, isLoss } of effects) say(`${isLoss ? 'Loses something' : 'Changes'}: ${text}`);
  say(
    effects.length === 0
      ? `No change since ${from} affects the settings, sources and subscriptions here.`
      : `${counted(effects.length, 'change affects', 'changes affect')} this installation.`,
  );
  return effects.some(({ isLoss }) => isLoss) ? LOSES : 0;
};

async function readInstallation(config: Config, store: RedisStore, from: string): Promise<Installation> {
  // The Redis of a release gives only the permissions that this release needs.
  const stored = isBefore(from, '0.5.0') ? [] : openRecords(await readRecords(store), config.SETUP_KEY_FILE);
  const sources = new Map([
    ...stored.flatMap(({ source }) => (source ? [[source.name, source] as const] : [])),
    ...entriesIn(config.SOURCES_FILE, (path) => readSources(path, false, readTextFile)),
  ]);
  const consumers = new Map([
    ...stored.flatMap(({ consumer }) => (consumer ? [[consumer.name, consumer] as const] : [])),
    ...entriesIn(config.SUBSCRIPTIONS_FILE, (path) => readSubscriptions(readTextFile(path))),
  ]);
  const recent: Item[] = [];
  for (const { space, name } of sources.values()) recent.push(...(await recentItems(store, inSpace(space, name))));
  const positions = recent.flatMap(({ id }) => parseItemId(id) ?? []);
  const failedWith = new Map<string, number[]>();
  for (const { name, push } of consumers.values()) {
    const failures =
      push === undefined || isBefore(from, '0.4.0') ? [] : await store.evidence.lastFailures(name, positions);
    failedWith.set(
      name,
      failures.flatMap((failure) => failure?.status ?? []),
    );
  }
  return { config, sources: [...sources.values()], consumers: [...consumers.values()], recent, failedWith };
}

async function recentItems({ items }: RedisStore, source: string): Promise<Item[]> {
  const found: Item[] = [];
  let cursor: ListCursor | 'desc' | null = 'desc';
  for (let pages = 0; cursor !== null && pages < MAX_PAGES && found.length < RECENT_ITEMS; pages++) {
    const page: ItemPage = await items.list(cursor, RECENT_ITEMS, { space: spaceOf(source), source });
    // No check reads a content, and those of all sources would not fit into memory.
    found.push(
      ...page.items.map((item) => ({ ...item, content: { kind: 'string' as const, text: item.content.text && '…' } })),
    );
    cursor = page.next;
  }
  return found;
}
