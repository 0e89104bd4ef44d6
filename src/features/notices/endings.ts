// Decides how a problem has ended. Much can hide one: a pause, a deletion, a restart, or time. So "resolved" needs evidence.
import { type ClientFacts, isFaultOfClient, UNKNOWN_CLIENT } from '../status/client-problems.ts';
import { counted, newlyMissedIn, sourcePath, subscriptionPath } from '../status/problems.ts';
import { machineOf, ROLE_NOUNS } from '../status/processes.ts';
import { tooLargeText, tooManyText } from '../status/refusal-problems.ts';
import type { Problem, ProblemKind, Snapshot, SubscriptionCounts } from '../status/report.ts';
import { type SourceFacts, uncorrectedIn } from '../status/source-problems.ts';
import { NO_PUSH_WORKERS } from '../delivery/subscription-status.ts';

/** A problem that was reported, and is no longer found. Times are in ms since 1970. */
export type Gone = Pick<Problem, 'kind' | 'name' | 'summary' | 'path'> & {
  readonly sinceMs: number;
  readonly goneMs: number;
};

/** `closed`: nothing shows that the cause is gone. Null: it is too early to say, so the problem stays open. */
export type Ending = { readonly state: 'resolved' | 'closed'; readonly text: string } | null;

export type SourceSeen = SourceFacts & { readonly hasEventId: boolean };

/** The times are those of the last such event; null if none is known. */
export type SubscriptionSeen = {
  /** Undefined until this instance has measured it. */
  readonly counts: SubscriptionCounts | undefined;
  readonly isPushed: boolean;
  readonly deliveredMs: number | null;
  readonly retriedMs: number | null;
  readonly skippedMs: number | null;
};

/** The service as it is now. */
export type Seen = Pick<Snapshot, 'at' | 'instances' | 'processes' | 'sets' | 'storage' | 'holding' | 'backup'> & {
  readonly problems: readonly Problem[];
  /** Null if there is none of this name. All three throw `ServiceFailure`. */
  readonly source: (name: string) => Promise<SourceSeen | null>;
  readonly client: (name: string) => Promise<ClientFacts | null>;
  readonly subscription: (name: string) => Promise<SubscriptionSeen | null>;
  /** Null without SITE. `standbyLagSeconds` is null without a standby. */
  readonly site: { readonly standbyLagSeconds: number | null } | null;
  readonly hasArchive: boolean;
  readonly watchesDisk: boolean;
};

/** Longer than from a delivery to the round that sees its effect. */
const ROUND_DELAY_MS = 60_000;
/** After a restart, an instance or the archiver can need this long to find a problem again. */
const FOUND_AGAIN_MS = 120_000;
/** From this age on, a subscription is behind again as soon as an attempt fails. */
const CAUGHT_UP_SECONDS = 600;

const resolved = (text: string): Ending => ({ state: 'resolved', text });
const closed = (text: string): Ending => ({ state: 'closed', text });
const has = ({ problems }: Seen, kind: ProblemKind, name?: string): boolean =>
  problems.some((one) => one.kind === kind && (name === undefined || one.name === name));

export async function endingOf(gone: Gone, seen: Seen): Promise<Ending> {
  const name = gone.name ?? '';
  if (gone.kind.startsWith('client-')) return endingOfClient(gone, await seen.client(name));
  if (gone.path === sourcePath(name)) {
    const source = await seen.source(name);
    if (source !== null) return endingOfSource(gone, source, seen);
    return closed(`Source ${name} was deleted. If its sender still posts to it, those webhooks get 404 and are lost.`);
  }
  if (gone.path === subscriptionPath(name)) {
    const subscription = await seen.subscription(name);
    if (subscription !== null) return endingOfSubscription(gone, subscription);
    return closed(`Subscription ${name} was deleted, so its unfinished items are not delivered.`);
  }
  return endingOfService(gone, seen);
}

function endingOfSource({ kind, sinceMs }: Gone, source: SourceSeen, seen: Seen): Ending {
  const { name, lastEventMs, recoveredMs, kept } = source;
  if (kept.valid === null) return null;
  const [lastRejected] = uncorrectedIn(source);
  // After a rebuild of Redis, no rejections are known either.
  const isCorrected = lastRejected === undefined && (kept.valid > 0 || (recoveredMs ?? 0) > sinceMs);
  const invalid = kept.count - kept.valid;
  const left = invalid === 0 ? '' : ` ${counted(invalid, 'rejected webhook does', 'rejected webhooks do')} not verify.`;
  switch (kind) {
    case 'source-rejected':
      if (isCorrected) return resolved(`Source ${name} has the right secret now: its rejected webhooks verify.${left}`);
      if (has(seen, 'source-partly-rejected', name))
        return closed(`Source ${name} has accepted a webhook again, but still rejects others.`);
      if (lastEventMs !== null && lastEventMs > (lastRejected?.atMs ?? sinceMs))
        return resolved(`Source ${name} accepts webhooks again.${left}`);
      return closed(`Source ${name} has accepted no webhook since, so it may reject the next one, too.`);
    case 'source-partly-rejected':
      return isCorrected
        ? resolved(`Source ${name} has the missing secret now: its rejected webhooks verify.${left}`)
        : closed(`Source ${name} has rejected no webhook lately, but their sender may only have stopped.${left}`);
    case 'webhooks-kept':
      return (recoveredMs ?? 0) > sinceMs
        ? resolved(`Source ${name}: the rejected webhooks that verify were accepted.${left}`)
        : closed(
            `Source ${name}: its rejected webhooks were not accepted. They were discarded, have expired, or no longer verify.`,
          );
    case 'source-overloaded':
    case 'source-too-large': {
      // The first notice had only the beginning. Nothing shows that the events have come again.
      const total =
        source.refusals && (kind === 'source-overloaded' ? tooManyText : tooLargeText)(name, source.refusals, sinceMs);
      return closed(
        total
          ? `${total.join(' ')} There were no more in the last minutes.`
          : `Source ${name} no longer shows this problem.`,
      );
    }
    case 'source-quiet':
      return (lastEventMs ?? 0) > sinceMs
        ? resolved(`Source ${name} gets webhooks again.`)
        : closed(
            `Source ${name} has still had no webhook, but "expectEvery" was changed, or Redis has lost the time of the last one.`,
          );
    case 'source-loses-events':
      return source.hasEventId
        ? resolved(`Source ${name} now tells events apart by its "dedupKey".`)
        : closed(
            `Source ${name} has taken no new webhook for a duplicate in the last hour, or since a restart. Unless you have changed its "dedupKey", that can happen again.`,
          );
    case 'source-erasure-announced':
      return closed(`Source ${name}: the announced erasure has begun, unless its "forgetAfter" was changed.`);
    case 'source-erasure-undelivered':
      return closed(
        `Source ${name} has no undelivered events that are about to be erased. Any that were erased count as missed in their subscription.`,
      );
    default:
      return closed(`Source ${name} no longer shows this problem.`);
  }
}

function endingOfClient({ kind, name, sinceMs }: Gone, client: ClientFacts | null): Ending {
  if (name === UNKNOWN_CLIENT)
    return closed('Posts without a known API key have stopped or become rare. The rejected items were not saved.');
  if (client === null) return closed(`Client ${name} has no API key any more. If it still posts, it gets 401.`);
  if (kind === 'client-loses-items')
    return closed(
      `Client ${name} has lost few or no items in the last hour, but may only have stopped posting. The lost ones are saved only if it sends them again.`,
    );
  const acceptedMs = client.lastEventMs ?? 0;
  if (kind === 'client-quiet')
    return acceptedMs > sinceMs
      ? resolved(`Client ${name} posts items again.`)
      : closed(
          `Client ${name} has still posted no item, but "expectEvery" was changed, or Redis has lost the time of the last one.`,
        );
  const unsaved = 'Its rejected items are saved only if it sends them again.';
  // The valid rest of a faulty run shows nothing.
  const rejectedMs = client.rejections.find(isFaultOfClient)?.atMs ?? sinceMs;
  return acceptedMs > rejectedMs + ROUND_DELAY_MS && client.recent.invalid === 0
    ? resolved(`Client ${name} is no longer rejected. ${unsaved}`)
    : closed(`Client ${name} had few or no rejections lately, but may only have stopped posting. ${unsaved}`);
}

function endingOfSubscription({ kind, summary, sinceMs, goneMs }: Gone, subscription: SubscriptionSeen): Ending {
  const { counts, isPushed, deliveredMs, retriedMs, skippedMs } = subscription;
  if (counts === undefined) return null;
  const { name, problem, isPaused = false, unread, leased, waiting, parked, behindSeconds } = counts;
  const it = `Subscription ${name}`;
  if (kind === 'subscription-paused')
    return resolved(isPaused ? `${it} is still paused, but will continue by itself.` : `${it} was resumed.`);
  if (kind === 'items-missed')
    return closed(`${it}: its missed events are no longer shown. That does not deliver them.`);
  const wasSkipped = (skippedMs ?? 0) > sinceMs || newlyMissedIn(counts) > 0;
  if (kind === 'items-expiring') {
    const text = `${it} has no events that are about to expire`;
    return wasSkipped ? closed(`${text}, but some have expired, or were dropped or skipped.`) : resolved(`${text}.`);
  }
  const delivers = (deliveredMs ?? 0) > Math.max(sinceMs, goneMs - ROUND_DELAY_MS);
  if (kind === 'items-parked') {
    if (wasSkipped || (retriedMs ?? 0) <= sinceMs)
      return closed(
        `${it} has no parked items any more, but some may not have been delivered: they have expired, were dropped or erased, or the subscription was moved.`,
      );
    // They can be parked again.
    if (waiting > 0) return null;
    if ((deliveredMs ?? 0) >= (retriedMs ?? 0)) return resolved(`${it} has delivered its parked items.`);
    return leased > 0 ? null : closed(`${it} has no parked items any more, but has delivered none since their retry.`);
  }
  if (isPaused) return closed(`${it} was paused. It delivers nothing until you resume it.`);
  if (kind === 'subscription-stopped') {
    if (delivers) return resolved(`${it} delivers again.`);
    if (isPushed && summary.includes(NO_PUSH_WORKERS)) return resolved(`${it}: push workers run again.`);
  } else {
    const mayReturn = kind === 'subscription-behind' ? behindSeconds >= CAUGHT_UP_SECONDS : waiting > 0;
    if (problem !== null || mayReturn) return null;
    if (wasSkipped)
      return closed(
        `${it}: items have expired or were dropped, or the subscription was moved, so some may not have been delivered.`,
      );
    if (parked > 0)
      return closed(`${it} has ${counted(parked, 'parked item')} now, which it does not retry by itself.`);
    if (delivers) return resolved(`${it} delivers in time again.`);
  }
  // Push workers that have restarted need a while to find the endpoint down again.
  if (unread + leased + waiting > 0) return null;
  return closed(`${it} has no unfinished items, but has delivered none since. Its handler may still fail.`);
}

function endingOfService(gone: Gone, seen: Seen): Ending {
  const { kind, name, summary, goneMs } = gone;
  const { at, instances, storage, holding, site } = seen;
  if (kind === 'redis-node') return endingOfNode(name ?? '', seen);
  if (kind === 'webhooks-held')
    return has(seen, 'holding')
      ? null
      : closed(
          'No webhooks are held on disk any more, but no instance has reported saving them. If you have deleted their files or changed HOLD_URL, they are not saved.',
        );
  // All others are what the instances find while they run.
  if (!instances.some(({ startedAt }) => at - startedAt >= FOUND_AGAIN_MS) || has(seen, 'redis-away')) return null;
  const unwatched = (setting: string): Ending =>
    closed(`${setting} is no longer set, so nothing checks this: ${summary}`);
  switch (kind) {
    case 'instance-silent':
    case 'process-missing':
      return endingOfProcess(gone, seen);
    case 'memory':
      if (storage === null) return null;
      if (gone.name === 'index') return resolved('The index has enough buckets now.');
      return storage.limitBytes
        ? resolved(`Redis uses ${Math.floor((100 * storage.usedBytes) / storage.limitBytes)} % of its memory now.`)
        : closed('Redis has no maxmemory any more, so nothing warns you before its machine runs out of memory.');
    case 'archive':
      if (!seen.hasArchive) return unwatched('ARCHIVE_URL');
      if (at - goneMs < FOUND_AGAIN_MS) return null;
      // A process knows of a damaged or cold file only from when it reads it until it ends.
      if (summary.includes('its items get 503'))
        return closed(
          'The archive no longer reports an unreadable file, but a restart has that effect, too. Run "archive verify" to be sure.',
        );
      break;
    case 'redis-disk':
      if (!seen.watchesDisk) return unwatched('REDIS_DISK_PATH');
      // The instances on the machine with the full disk may have ended with its node.
      return has(seen, 'redis-node') ? null : resolved('The disk of Redis has enough free space.');
    case 'backup':
      return seen.backup?.at
        ? resolved('A new backup was made.')
        : closed('Redis knows of no backup. If that stays so, you are told again within two days.');
    case 'expiry':
      // Deleting a file or waiting two weeks after the end of an API key has the same effect as a renewal.
      return closed(`This was renewed, or is no longer in use: ${summary.replace(/(?<= UTC\.) .*/, '')}`);
    case 'holding':
      if (!holding) return unwatched('HOLD_URL');
      break;
    case 'site':
      if (site === null) return unwatched('SITE');
      if (name === 'recovery')
        return resolved('The items of the old site were recovered, or you have accepted their loss.');
      break;
    case 'standby-lag':
      if (site === null) return unwatched('SITE');
      return site.standbyLagSeconds === null
        ? closed(`The standby ${name} no longer reports to this site, so nothing is known to copy the archive.`)
        : resolved(`The standby ${name} copies the archive, and reports no problem any more.`);
    case 'setup':
      if (name === 'data_lost')
        return closed('The loss of data is no longer shown. That does not bring the lost items back.');
      if (name === 'refused' && summary.startsWith('Redis refuses a command'))
        return closed('Redis has refused no command lately, but may not have been sent the same one again.');
      // The settings of a node that is down are unknown.
      if (has(seen, 'redis-node') && !summary.startsWith('The changed ')) return null;
      break;
    default:
  }
  return resolved(`The service has checked again, and no longer finds this: ${summary}`);
}

function endingOfProcess({ kind, name, sinceMs }: Gone, { processes, instances }: Seen): Ending {
  const role = kind === 'instance-silent' ? 'instance' : name?.split('@')[0];
  const now = processes.find((one) => one.role === role);
  if (now === undefined) return closed('These processes are no longer part of the deployment.');
  // An instance that has just started needs a while to report them again.
  if (now.running < now.wanted) return null;
  const runs = `${counted(now.running, `${ROLE_NOUNS[now.role]} runs`, `${ROLE_NOUNS[now.role]}s run`)}, and none is missing.`;
  const machine = machineOf(name ?? '');
  if (machine !== '' && !instances.some((one) => machineOf(one.name) === machine))
    return closed(`The machine ${machine} has no instance, and is no longer expected. ${runs}`);
  if (kind === 'instance-silent' && !instances.some((one) => one.name === name || one.startedAt > sinceMs))
    return closed(`The instance ${name} has not come back, and is no longer expected. ${runs}`);
  return resolved(runs);
}

function endingOfNode(name: string, { sets }: Seen): Ending {
  if (sets.some(({ master }) => master === null)) return null;
  const voters = sets.find((shard) => shard.voters.kind === 'Sentinels')?.voters;
  if (name === 'sentinels')
    return voters === undefined
      ? closed('The service no longer uses Sentinels.')
      : resolved(`All ${voters.all} Sentinels answer.`);
  const node = sets.flatMap(({ nodes }) => nodes).find(({ address }) => address === name);
  if (node === undefined)
    return closed(`The Redis node ${name} has not come back, and is no longer part of the deployment.`);
  return node.state === 'unknown' ? null : resolved(`The Redis node ${name} is back.`);
}
