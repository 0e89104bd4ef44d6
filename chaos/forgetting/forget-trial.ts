// The scenario of FORGET_AFTER. It has its own load and check, because here the same content may be saved twice.
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Verdict } from '../../release/results.ts';
import type { Part } from '../../stack/part.ts';
import { type Stack, startStack } from '../../stack/stack.ts';
import { waitFor } from '../../stack/wait.ts';
import { Subject } from '../faults/subject.ts';
import { Dice } from '../load/dice.ts';
import type { Point, Signals } from '../system/archiver/signals.ts';
import { DAY_MS, MovedClock } from './moved-clock.ts';
import { FORGETTING, INDEX_ONLY } from './names.ts';
import { ask, type Entry, post, Repeater, timeOf } from './repeater.ts';

const PERIOD_DAYS = 30;
/** No multiple of it is near the period, so each item is clearly old or young. */
const STEP_DAYS = 12;
const ANSWERS_PER_STEP = 100;
const TIMEOUT_MS = 90_000;
/** Nobody pulls it, so it counts every item as unread or missed. */
const SUBSCRIPTION = 'unread';

export type ForgetTrialOptions = {
  readonly seed: number;
  readonly rate: number;
  readonly isControl: boolean;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
};

/** What the service says about a content after the rebuild: the status of its last item, and the id that a duplicate gets. */
export type Found = { readonly status: number; readonly id: string };
export type Damage = Record<'lost' | 'early' | 'remembered' | 'unerased', number>;
export type ForgetResult = {
  readonly name: string;
  readonly verdict: Verdict;
  readonly damage: Damage | null;
  readonly summary: string;
};

/** `early`: saved again within the period. `remembered`: still a duplicate after it. */
export function damageIn(entries: readonly (Entry & { readonly found: Found })[], nowMs: number): Damage {
  const periodMs = PERIOD_DAYS * DAY_MS;
  const damage = { lost: 0, early: 0, remembered: 0, unerased: 0 };
  for (const { ids, isErased, found } of entries) {
    const last = ids.at(-1) as string;
    if (ids.some((id, i) => i > 0 && timeOf(id) - timeOf(ids[i - 1] as string) < periodMs)) damage.early++;
    const isKnown = ids.includes(found.id);
    if (isErased) damage.unerased += Number(isKnown || found.status === 200);
    else if (nowMs - timeOf(last) > periodMs) damage.remembered += Number(isKnown || found.status !== 410);
    else damage.lost += Number(found.id !== last || found.status !== 200);
  }
  return damage;
}

export async function runForgetTrial(options: ForgetTrialOptions): Promise<ForgetResult> {
  const { name, what } = FORGETTING;
  const dir = mkdtempSync(join(tmpdir(), `items-chaos-${name}-`));
  options.say(`--- ${name} (seed ${options.seed}): ${what}`);
  const result = await judge(dir, options).catch((error: Error): ForgetResult => {
    return { name, verdict: 'dead', damage: null, summary: error.message };
  });
  options.say(`--- ${name}: ${result.verdict}; ${result.summary}`);
  const isFinding = !options.isControl && !options.signal.aborted && result.verdict !== 'green';
  if (isFinding) options.say(`Logs and data of ${name}: ${dir}`);
  else rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
  return result;
}

async function judge(dir: string, { seed, rate, isControl, say, signal }: ForgetTrialOptions): Promise<ForgetResult> {
  const clock = new MovedClock(dir);
  const SUBSCRIPTIONS_FILE = join(dir, 'subscriptions.json');
  writeFileSync(SUBSCRIPTIONS_FILE, JSON.stringify({ subscriptions: { [SUBSCRIPTION]: { from: 'beginning' } } }));
  const env = { FORGET_AFTER: `${PERIOD_DAYS}d`, PARTITIONS: '3', INDEX_BUCKETS: '64', SUBSCRIPTIONS_FILE };
  const options = clock.stackOptions({ ...env, CHAOS_CONTROL: isControl ? INDEX_ONLY : '' });
  await using stack = await startStack({ ...options, dir, archivers: 2, downAfterMs: 2_000, say, signal });
  await clock.move(stack, 0);
  await using cleanup = new AsyncDisposableStack();
  const load = cleanup.adopt(new Repeater(stack.url, seed, rate), (running) => running.stop());
  const subject = new Subject(stack, new Dice(seed), () => load.answered);
  const step = async (): Promise<void> => {
    await subject.savedMore(ANSWERS_PER_STEP, TIMEOUT_MS);
    await clock.move(stack, STEP_DAYS);
    say(`${STEP_DAYS} days later; ${load.renewed} items were saved again so far`);
  };
  const renewedMore = (): Promise<unknown> => {
    const before = load.renewed;
    return waitFor(() => load.renewed > before + 5, { timeoutMs: TIMEOUT_MS, signal, what: 'nothing was forgotten' });
  };

  for (let days = 0; days < PERIOD_DAYS; days += STEP_DAYS) await step();
  await renewedMore();
  for (const point of ['rewritten', 'before-removal'] as const) {
    await step();
    await failAt(point, stack, subject, clock.signals, say);
  }
  await step();
  await renewedMore();
  await load.stop();

  const wrong: string[] = [];
  const young = load.ledger.filter(
    ({ ids, isErased }) => !isErased && clock.nowMs - timeOf(ids.at(-1) as string) < PERIOD_DAYS * DAY_MS,
  );
  const hasForgottenAll = async (): Promise<boolean> => {
    const { storage } = (await ask(`${stack.url}/v1/status`, [200])).body as { storage: Record<string, number> };
    return storage['items'] === young.length && (isControl || storage['forgotten'] === storage['expired']);
  };
  await waitFor(hasForgottenAll, {
    timeoutMs: TIMEOUT_MS,
    everyMs: 500,
    what: 'not all old items were forgotten',
  }).catch((error: Error) => wrong.push(error.message));
  const before = await countsOf(stack);
  await rebuild(stack, subject, say);
  const after = await countsOf(stack);
  const saved = load.ledger.reduce((sum, { ids }) => sum + ids.length, 0);
  if (!isDeepStrictEqual(after, before) || after.saved !== saved)
    wrong.push(
      `${saved} items were saved; the counts were ${JSON.stringify(before)}, and are ${JSON.stringify(after)}`,
    );

  const entries = [];
  for (const entry of load.ledger) {
    const { status } = await ask(`${stack.url}/v1/items/${entry.ids.at(-1)}`, [200, 404, 410]);
    entries.push({ ...entry, found: { status, id: await post(stack.url, entry.content) } });
  }
  const damage = damageIn(entries, clock.nowMs);
  for (const [kind, count] of Object.entries(damage)) if (count > 0) wrong.push(`${count} × ${kind}`);
  for (const refused of await stack.redis.refused()) wrong.push(`refused by ${refused}`);
  const figures = `${saved} saved, ${load.renewed} of them again after they were forgotten, ${after.deleted} erased, ${young.length} young at the end`;
  const verdict = wrong.length > 0 ? 'red' : 'green';
  return { name: FORGETTING.name, verdict, damage, summary: [figures, ...wrong].join('; ') };
}

/** The master and an instance are killed while an archiver is frozen. The first time that dies too, the second time it goes on. */
async function failAt(point: Point, stack: Stack, subject: Subject, signals: Signals, say: (line: string) => void) {
  signals.arm(point);
  const pid = await waitFor(() => signals.takeFrozen(), {
    timeoutMs: TIMEOUT_MS,
    what: `no archiver came to ${point}`,
  });
  const frozen = stack.archivers.find((one) => one.pid === pid) as Part;
  const master = await subject.master();
  const killed = [master, subject.dice.pick(stack.instances), ...(point === 'rewritten' ? [frozen] : [])];
  say(`${frozen.name} is frozen at ${point}; kill -9 ${killed.map(({ name }) => name).join(', ')}`);
  await Promise.all(killed.map((part) => part.kill()));
  await subject.failedOver(master);
  if (frozen.running) frozen.resume();
  for (const part of killed) await part.start();
  await subject.settled();
}

async function rebuild(stack: Stack, { servers, keepers }: Subject, say: (line: string) => void): Promise<void> {
  say('stop the service, and empty the directories of all Redis nodes and Sentinels');
  const service = [stack.instances, stack.archivers];
  for (const parts of service) await Promise.all(parts.map((part) => part.stop()));
  await Promise.all([...servers, ...keepers].map((part) => part.kill()));
  for (const { dir } of servers) for (const name of readdirSync(dir)) rmSync(join(dir, name), { recursive: true });
  for (const part of [...servers.toReversed(), ...keepers, ...service.flat()]) await part.start();
  await Promise.all(stack.instances.map((part) => part.ready()));
}

async function countsOf({ url }: Stack) {
  const { saved, deleted, stored, expired } = (await ask(`${url}/v1/stats`, [200])).body as Record<string, number>;
  const { unread, missed } = (await ask(`${url}/v1/subscriptions/${SUBSCRIPTION}`, [200])).body;
  return { saved, deleted, stored, expired, unread, missed };
}
