// Runs one scenario of two sites, and compares the ledger with what the active site has at the end.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Verdict } from '../../release/results.ts';
import { waitFor } from '../../stack/wait.ts';
import type { Scene, SiteScenario } from './site-scenarios.ts';
import { type Entry, nameOf, type ShownItem, Traffic } from './traffic.ts';
import { startSites } from './two-sites.ts';

const WARM_UP = 200;
/** For saving the last held webhooks, and for the consumer. */
const SETTLE_MS = 60_000;
const CONTROL_SETTLE_MS = 15_000;

export type SiteTrialOptions = {
  readonly seed: number;
  readonly rate: number;
  /** False for the red control. */
  readonly recovers: boolean;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
};

export type Damage = Record<
  'lost' | 'doubled' | 'changed' | 'phantom' | 'unerased' | 'undelivered' | 'renamed',
  number
>;

export type SiteResult = {
  readonly name: string;
  readonly verdict: Verdict;
  readonly damage: Damage | null;
  /** The figures, and the reasons why it is not green. */
  readonly summary: string;
};

/** `renamed` counts the items whose id is not that of their response. */
export function damageIn(
  ledger: ReadonlyMap<string, Entry>,
  items: readonly ShownItem[],
  consumed: ReadonlySet<string>,
): Damage {
  const stored = Map.groupBy(items, nameOf);
  const count = (isWrong: (entry: Entry, copies: readonly ShownItem[], name: string) => boolean): number =>
    [...ledger].filter(([name, entry]) => isWrong(entry, stored.get(name) ?? [], name)).length;
  return {
    lost: count(({ isAcknowledged, erasure }, { length }) => isAcknowledged && erasure === 'none' && length === 0),
    doubled: count((_, { length }) => length > 1),
    changed: count((entry, copies) => copies.some(({ content }) => JSON.stringify(content) !== entry.content)),
    phantom: [...stored.keys()].filter((name) => !ledger.has(name)).length,
    unerased: count(({ erasure }, { length }) => erasure === 'done' && length > 0),
    undelivered: count((_, { length }, name) => length > 0 && !consumed.has(name)),
    renamed: count(({ id }, copies) => id !== undefined && copies.some((copy) => copy.id !== id)),
  };
}

async function allItems(url: string | null): Promise<ShownItem[]> {
  const items: ShownItem[] = [];
  for (let query = 'order=asc'; ;) {
    const response = await fetch(`${url}/v1/items?limit=500&${query}`);
    if (!response.ok) throw new Error(`the items cannot be listed: ${await response.text()}`);
    const page = (await response.json()) as { items: ShownItem[]; nextCursor: string | null };
    items.push(...page.items);
    if (page.nextCursor === null || page.items.length === 0) return items;
    query = `cursor=${page.nextCursor}`;
  }
}

export async function runSiteTrial(scenario: SiteScenario, options: SiteTrialOptions): Promise<SiteResult> {
  const { name } = scenario;
  const dir = mkdtempSync(join(tmpdir(), `items-chaos-${name}-`));
  options.say(`--- ${name} (seed ${options.seed}): ${scenario.what}`);
  const result = await judge(scenario, dir, options).catch((error: Error): SiteResult => ({
    name,
    verdict: 'dead',
    damage: null,
    summary: error.message,
  }));
  options.say(`--- ${name}: ${result.verdict}; ${result.summary}`);
  const isFinding = options.recovers && !options.signal.aborted && ['red', 'dead'].includes(result.verdict);
  if (isFinding) options.say(`Logs and data of ${name}: ${dir}`);
  else rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
  return result;
}

async function judge(scenario: SiteScenario, dir: string, options: SiteTrialOptions): Promise<SiteResult> {
  const { seed, rate, recovers } = options;
  await using cleanup = new AsyncDisposableStack();
  const { a, b } = await startSites(dir, cleanup, options);
  const traffic = cleanup.adopt(new Traffic(a, seed, rate), (running) => running.stop());
  const wrong: string[] = [];
  let [recovered, erasures] = [0, 0];
  const demand: Scene['demand'] = (condition, otherwise) => void (condition || wrong.push(otherwise));
  const recover: Scene['recover'] = async (site, expected = 0) => {
    if (!recovers) return;
    const { code, output } = await site.command(['recover']);
    demand(code === expected, `the recovery ended with ${code}`);
    recovered += Number(/Recovered items: (\d+)/.exec(output)?.[1] ?? 0);
    erasures += Number(/Repeated erasures: (\d+)/.exec(output)?.[1] ?? 0);
  };
  await traffic.acknowledgedMore(WARM_UP);
  const active = await scenario.run({ a, b, traffic, recover, demand });
  traffic.sites = [active];
  await traffic.stopSending();

  const check = async (): Promise<Damage> => damageIn(traffic.ledger, await allItems(active.url), traffic.consumed);
  const isSettled = async (): Promise<boolean> => {
    const { holding } = (await (await fetch(`${active.url}/v1/status`)).json()) as { holding: { webhooks: number } };
    return holding.webhooks === 0 && (await check().then(({ lost, undelivered }) => lost + undelivered === 0));
  };
  const timeoutMs = recovers ? SETTLE_MS : CONTROL_SETTLE_MS;
  await waitFor(isSettled, { timeoutMs, everyMs: 2_000, what: 'held files or deliveries were not finished' }).catch(
    (error: Error) => wrong.push(error.message),
  );
  const damage = await check();
  for (const [kind, count] of Object.entries(damage))
    demand(count === 0 || (kind === 'renamed' && scenario.leavesItems), `${count} × ${kind}`);
  demand(scenario.leavesItems || recovered + erasures === 0, 'the handover has left something to recover');
  for (const site of [a, b]) for (const refused of await site.refused()) wrong.push(`refused by ${refused}`);

  const { sent, acknowledged, held, erased } = traffic.stats;
  const isVoid = held === 0 || (scenario.leavesItems && recovered === 0);
  const figures = `${acknowledged} of ${sent} acknowledged, ${held} held, ${erased} erased, ${recovered} recovered, ${erasures} erasures repeated`;
  const verdict = wrong.length > 0 ? 'red' : isVoid ? 'void' : 'green';
  return { name: scenario.name, verdict, damage, summary: [figures, ...wrong].join('; ') };
}
