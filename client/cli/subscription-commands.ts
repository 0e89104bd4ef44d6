// items subscriptions, parked, resend, deliveries, seek, pause and resume: what consumers have left to do, and what failed.
import type { ItemDelivery, ItemHistory, SubscriptionState } from '../contract.ts';
import { ProblemError } from '../errors.ts';
import type { Subscription } from '../subscription.ts';
import { type Command, type Context, EXIT, onlyArgument, textOf, UsageError } from './command.ts';
import { withZone } from './local-time.ts';
import { stringifyExactly } from './exact-json.ts';

export const subscriptions: Command = {
  summary: 'Shows how far each subscription is, and its last failure.',
  usage: '[NAME] [options]',
  help: `  --delete            delete its position; remove it from the subscriptions file first
  --dismiss-missed    stop reporting the items that it has missed so far
  --forget-versions   forget which versions it has confirmed, so that no item is outdated by them

A number after ~, and that of missed items, can include items that the subscription does not want.
`,
  options: {
    delete: { type: 'boolean', default: false },
    'dismiss-missed': { type: 'boolean', default: false },
    'forget-versions': { type: 'boolean', default: false },
  },
  deadlineSeconds: 60,
  async run(context) {
    const { client, output, signal, values, positionals } = context;
    if (values['delete'] === true) {
      await client.subscription(onlyArgument(context, 'NAME')).delete({ signal });
      return EXIT.ok;
    }
    if (values['dismiss-missed'] === true)
      await client.subscription(onlyArgument(context, 'NAME')).dismissMissed({ signal });
    if (values['forget-versions'] === true)
      await client.subscription(onlyArgument(context, 'NAME')).forgetVersions({ signal });
    const names = new Set(positionals);
    const all = await client.subscriptions({ signal });
    const found = names.size === 0 ? all : all.filter(({ name }) => names.has(name));
    if (output.isJson) for (const state of found) await output.json(state);
    else if (found.length > 0 || names.size === 0) await output.line(tableOf(found));
    for (const { name } of found) names.delete(name);
    for (const name of names) output.say(`There is no subscription named ${name}.`);
    return names.size > 0 ? EXIT.notFound : EXIT.ok;
  },
};

export const parked: Command = {
  summary: 'Lists the parked (dead-lettered) items of a subscription, and why they failed.',
  usage: 'NAME [--retry ID | --drop ID] [options]',
  help: `  --retry ID          deliver it again; "all" for every one
  --drop ID           never deliver it; "all" for every one`,
  options: { retry: { type: 'string' }, drop: { type: 'string' } },
  deadlineSeconds: 60,
  async run(context) {
    const { client, output, signal, values } = context;
    const subscription = client.subscription(onlyArgument(context, 'NAME'));
    const [retry, drop] = [textOf(values, 'retry'), textOf(values, 'drop')];
    if (retry !== undefined && drop !== undefined) throw new UsageError('Give --retry or --drop, not both.');
    if (retry !== undefined) {
      const count = await subscription.retryParked(retry === 'all' ? 'all' : [retry], { signal });
      output.say(`${count} will be delivered again.`);
      return count === 0 && retry !== 'all' ? EXIT.notFound : EXIT.ok;
    }
    if (drop !== undefined) {
      const ids = drop === 'all' ? await idsIn(subscription, signal) : [drop];
      for (const id of ids) await subscription.dropParked(id, { signal });
      output.say(`${ids.length} dropped.`);
      return EXIT.ok;
    }
    for await (const page of subscription.parked({ signal })) {
      for (const one of page.parked) {
        const { id, parkedAt, attempts, error, answer, item } = one;
        const space = item?.space ? `  space ${item.space}` : '';
        if (output.isJson) await output.json(one);
        else
          await output.line(
            `${id}${space}  ${parkedAt}  ${attempts} attempts  ${error}${answerText(answer)}\n  ${stringifyExactly(item?.content)}`,
          );
      }
    }
    return EXIT.ok;
  },
};

/** What each outcome of a resend means for the person who asked. */
const RESENT: Readonly<Record<string, readonly [text: string, exitCode: number]>> = {
  resent: ['is delivered again now', EXIT.ok],
  leased: ['was not sent again, because a worker has it now', EXIT.refused],
  unread: ['has not been taken yet, and comes in its turn', EXIT.ok],
  queued: ['was not sent, because it waits for an earlier item with the same order key', EXIT.refused],
  'not-wanted': ['is not delivered, because the subscription does not want it', EXIT.refused],
  'not-found': ['does not exist, or its content has expired', EXIT.notFound],
};

export const resend: Command = {
  summary: 'Delivers items again now, whether they wait, are parked or are finished.',
  usage: 'NAME ID... [options]',
  help: '  ID                  the id of an item; "all" for every one that waits for a retry',
  options: {},
  deadlineSeconds: 60,
  async run({ client, output, signal, positionals }) {
    const [name, ...ids] = positionals;
    if (name === undefined || ids.length === 0) throw new UsageError('Give NAME, and ids or "all".');
    const subscription = client.subscription(name);
    if (ids.includes('all')) {
      if (ids.length > 1) throw new UsageError('Give ids or "all", not both.');
      const resent = await subscription.resendWaiting({ signal });
      if (output.isJson) await output.json({ resent });
      else await output.line(`Items that waited for a retry, and are delivered now: ${resent}`);
      return EXIT.ok;
    }
    let worst: number = EXIT.ok;
    for (const result of await subscription.resend(ids, { signal })) {
      const [text, exitCode] = RESENT[result.outcome] ?? [`is ${result.outcome}`, EXIT.failed];
      if (output.isJson) await output.json(result);
      else await output.line(`${result.id} ${text}.`);
      worst = Math.max(worst, exitCode);
    }
    return worst;
  },
};

export const deliveries: Command = {
  summary: 'Finds an item, and shows how often it was sent and who got it.',
  usage: 'TEXT [options]',
  help: '  TEXT                the id, deduplication key or content of an item',
  options: {},
  deadlineSeconds: 60,
  async run(context) {
    const { client, output, signal } = context;
    const found = await client.search(onlyArgument(context, 'TEXT'), { signal });
    const removed = output.isJson || found.length === 0 ? [] : await removedSubscriptions(context);
    for (const one of found) {
      if (output.isJson) await output.json(one);
      else await output.line(historyText(one, removed));
    }
    if (found.length === 0)
      output.say('No item has this id, deduplication key or whole content. "items search" finds a text inside items.');
    return found.length === 0 ? EXIT.notFound : EXIT.ok;
  },
};

/** Empty for a key that may look items up, but not list subscriptions. */
async function removedSubscriptions({ client, signal }: Context): Promise<string[]> {
  try {
    return (await client.subscriptions({ signal }))
      .filter(({ state, problem }) => state === 'paused' && problem !== null)
      .map(({ name }) => name);
  } catch (error) {
    if (error instanceof ProblemError && error.status === 403) return [];
    throw error;
  }
}

const OUTCOMES: Readonly<Record<string, string>> = {
  done: 'its consumer confirmed it',
  filtered: 'the subscription does not want it',
  dropped: 'somebody dropped it',
  skipped: 'the subscription began later, or a seek passed it',
  expired: 'its content expired before it was done',
  outdated: 'not delivered, because a higher version was confirmed',
};

/** On one line, and without characters that a terminal would obey. */
const answerText = (answer?: string): string =>
  answer === undefined ? '' : `: ${answer.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim()}`;

function stateText({ state, outcome, dueAt }: ItemDelivery): string {
  if (state !== 'finished') return dueAt === null ? state : `${state} until ${dueAt}`;
  if (typeof outcome !== 'string') return 'finished (it is not known whether it was delivered)';
  return `finished, ${outcome}${outcome in OUTCOMES ? ` (${OUTCOMES[outcome]})` : ''}`;
}

function historyText({ id, createdAt, repeats, deliveries: all }: ItemHistory, removed: readonly string[]): string {
  const lines = [`${id}  saved ${createdAt}`];
  for (const { at, count, differing } of repeats) {
    lines.push(
      `  sent again ${at}${count === 1 ? '' : `, ${count} times`}${differing === 0 ? '' : `, ${differing} with another content`}`,
    );
  }
  for (const delivery of all) {
    const isLeftOpen = removed.includes(delivery.subscription) && delivery.state !== 'finished';
    if (isLeftOpen && delivery.state === 'unread') continue;
    const state = isLeftOpen ? 'removed (the subscription is no longer in the file)' : stateText(delivery);
    const by = delivery.outdatedBy === undefined ? '' : `, outdated by ${delivery.outdatedBy}`;
    lines.push(`${delivery.subscription}: ${state}${by}`);
    for (const { attempt, at, outcome, answer } of delivery.attempts)
      lines.push(`  ${attempt}  ${at}  ${outcome}${answerText(answer)}`);
  }
  return lines.join('\n');
}

export const seek: Command = {
  summary: 'Delivers the items of a subscription again from a time, or skips them.',
  usage: 'NAME TIME [--until TIME] [--yes] [options]',
  help: `  TIME                such as 2027-01-31 (local time), 2027-01-31T00:00:00Z (UTC), "beginning" or "now"
  --until TIME        deliver only the items from before this time again, and skip none
  --accept-loss       skip the unread items from before TIME, instead of stopping if there are any
  --yes               do it; without it, only count the items`,
  options: { until: { type: 'string' }, 'accept-loss': { type: 'boolean' }, yes: { type: 'boolean', default: false } },
  deadlineSeconds: 60,
  async run(context: Context) {
    const { client, output, signal, values, positionals } = context;
    const [name, time, ...others] = positionals;
    if (name === undefined || time === undefined || others.length > 0) throw new UsageError('Give NAME and TIME.');
    const to = withZone(time, context);
    if (to !== 'beginning' && to !== 'now' && Number.isNaN(Date.parse(to))) {
      throw new UsageError(`"${to}" is no time. Use one such as 2027-01-31T00:00:00Z, "beginning" or "now".`);
    }
    const until = textOf(values, 'until');
    if (until !== undefined) return replay(context, name, to, withZone(until, context));
    if (values['yes'] !== true) {
      if (to === 'now') {
        output.say(`This skips every item that ${name} has not delivered yet. Add --yes.`);
        return EXIT.ok;
      }
      const count = await client.subscription(name).countMatches(to === 'beginning' ? undefined : to, { signal });
      output.say(`Items since then that meet the filter of ${name}: ${count}. --yes delivers them.`);
      return EXIT.ok;
    }
    return show(
      context,
      await client.subscription(name).seek(to, { acceptLoss: values['accept-loss'] === true, signal }),
    );
  },
};

async function replay(context: Context, name: string, since: string, until: string): Promise<number> {
  const { client, output, signal, values } = context;
  if (since === 'now' || Number.isNaN(Date.parse(until)) || Date.parse(until) <= Date.parse(since))
    throw new UsageError('--until must be a time after TIME, such as 2027-01-31T01:00:00Z.');
  const subscription = client.subscription(name);
  if (values['yes'] !== true) {
    const count = await subscription.countMatches(since === 'beginning' ? undefined : since, { until, signal });
    output.say(
      `Items in that time that meet the filter of ${name}: ${count}. --yes delivers them again, and no others.`,
    );
    return EXIT.ok;
  }
  const onProgress = (time: string): void => output.say(`Replayed up to ${time}. If this fails, continue from there.`);
  const replayed = await subscription.replay(since, until, { onProgress, signal });
  if (output.isJson) await output.json({ replayed });
  else await output.line(`Items that are delivered again: ${replayed}`);
  return EXIT.ok;
}

async function show({ output }: Context, state: SubscriptionState): Promise<number> {
  if (output.isJson) await output.json(state);
  else await output.line(tableOf([state]));
  return EXIT.ok;
}

export const pause: Command = {
  summary: 'Lets a subscription deliver nothing for a while, or until it is resumed. Its items wait.',
  usage: 'NAME [--for DURATION | --until TIME] [options]',
  help: `  NAME                the name of a subscription
  --for DURATION      it continues by itself after this time, such as 30m or 2h
  --until TIME        or at this time, such as 2027-01-31T06:00 (local time) or 2027-01-31T06:00:00Z`,
  options: { for: { type: 'string' }, until: { type: 'string' } },
  deadlineSeconds: 60,
  async run(context) {
    const { client, output, signal, values } = context;
    const name = onlyArgument(context, 'NAME');
    const [duration, time] = [textOf(values, 'for'), textOf(values, 'until')];
    if (duration !== undefined && time !== undefined) throw new UsageError('Give --for or --until, not both.');
    const until = time === undefined ? undefined : withZone(time, context);
    const state = await client.subscription(name).pause({ for: duration, until, signal });
    await show(context, state);
    if ((duration ?? until) === undefined || !state.pausedAt || state.pausedUntil) return EXIT.ok;
    output.say(
      `The service has ignored the end of the pause, and needs an update. ${name} is paused until you run "items resume ${name}".`,
    );
    return EXIT.failed;
  },
};

export const resume: Command = {
  summary: 'Lets a paused subscription continue where it was.',
  usage: 'NAME [options]',
  help: '  NAME                the name of a subscription',
  options: {},
  deadlineSeconds: 60,
  async run(context) {
    const { client, signal } = context;
    return show(context, await client.subscription(onlyArgument(context, 'NAME')).resume({ signal }));
  },
};

async function idsIn(subscription: Subscription, signal: AbortSignal): Promise<string[]> {
  const ids: string[] = [];
  for await (const page of subscription.parked({ signal })) ids.push(...page.parked.map(({ id }) => id));
  return ids;
}

const COLUMNS = ['unread', 'leased', 'waiting', 'parked', 'missed', 'done', 'filtered'] as const;

function tableOf(states: readonly SubscriptionState[]): string {
  if (states.length === 0) return 'There are no subscriptions.';
  const rows = [
    ['name', 'state', 'behind', ...COLUMNS, 'last failure'],
    ...states.map((state) => [
      state.name,
      state.state,
      behindOf(state),
      ...COLUMNS.map((column) => `${state.estimates.includes(column) ? '~' : ''}${state[column] ?? '-'}`),
      state.lastFailure === null
        ? '-'
        : `${ageOf(state.lastFailure.at)} ago, ${state.lastFailure.id}: ${state.lastFailure.error}`,
    ]),
  ];
  const widths = rows[0]?.map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0))) ?? [];
  const table = rows.map((row) =>
    row
      .map((text, column) => text.padEnd(widths[column] ?? 0))
      .join('  ')
      .trimEnd(),
  );
  const remarks = states.flatMap((state) =>
    [...remarksOn(state), ...versionsOf(state)].map((remark) => `${state.name}: ${remark}`),
  );
  return [...table, ...remarks].join('\n');
}

function remarksOn({ problem, limit, pausedUntil, pausedAt, pausedBy, warnings }: SubscriptionState): string[] {
  if (problem !== null) return [problem, ...warnings];
  const end = typeof pausedUntil === 'string' ? ` It continues by itself at ${pausedUntil}.` : '';
  if (typeof pausedAt === 'string') return [`${pausedBy ?? 'Somebody'} paused it at ${pausedAt}.${end}`, ...warnings];
  if (typeof pausedUntil === 'string') return [`Its consumer asked for a pause until ${pausedUntil}.`, ...warnings];
  return typeof limit === 'string' ? [`The limit "${limit}" holds items back.`, ...warnings] : [...warnings];
}

function versionsOf({ outdated }: SubscriptionState): string[] {
  if (!outdated) return [];
  const { skipped, marked, tied, unversioned, objects, forgottenEarly } = outdated;
  const early = forgottenEarly === 0 ? '' : `, ${forgottenEarly} forgotten early`;
  return [
    `Outdated: ${skipped} skipped, ${marked} marked. Tied: ${tied}. Without a version: ${unversioned}. Objects: ${objects}${early}.`,
  ];
}

function behindOf({ oldestUnfinishedAt: oldest, behindSeconds }: SubscriptionState): string {
  if (oldest === null) return '-';
  return typeof behindSeconds === 'number' ? durationOf(behindSeconds) : ageOf(oldest);
}

const ageOf = (time: string): string => durationOf(Math.max(0, Math.round((Date.now() - Date.parse(time)) / 1_000)));

function durationOf(seconds: number): string {
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7_200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3_600)} h`;
}
