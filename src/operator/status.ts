// `./items status`: one snapshot of the status page as text.
import { EventSourceParserStream } from 'eventsource-parser/stream';
import { counted, durationText, REPLACED_KEY_CURE, SILENT_AFTER_MS } from '../features/status/problems.ts';
import { missingText, roleTitle } from '../features/status/processes.ts';
import type { ShardReport } from '../redis/masters/shard-report.ts';
import type { BackupReport, Problem, Snapshot } from '../features/status/report.ts';
import { sizeText, type Step } from './step.ts';

/** By then every instance has sent its figures, and Redis has counted the items. */
const SNAPSHOTS = 3;
/** So long it waits for a Redis that is slow to count them. */
const MAX_SNAPSHOTS = 15;
const DAY_MS = 86_400_000;
const OLD_DRILL_MS = 31 * DAY_MS;
const TIMEOUT_MS = 30_000;
const UNAVAILABLE = 3;

/** Throws with the reason if the status page does not answer. */
export async function readSnapshot(url: string): Promise<Snapshot> {
  const response = await fetch(`${url}/status/events`, { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(
    (error: Error) => {
      throw error.cause instanceof Error ? error.cause : error;
    },
  );
  if (!response.ok || response.body === null) throw new Error(`status ${response.status}`);
  if (response.headers.get('content-type')?.startsWith('text/event-stream') !== true)
    throw new Error('another server responds there');
  const events = response.body.pipeThrough(new TextDecoderStream()).pipeThrough(new EventSourceParserStream());
  let count = 0;
  for await (const { data } of events) {
    if (++count < SNAPSHOTS) continue;
    const snapshot = JSON.parse(data) as Snapshot;
    if (snapshot.isReadingSources === true) continue;
    if (!isUnchecked(snapshot) || count >= MAX_SNAPSHOTS) return snapshot;
  }
  throw new Error('the instance is shutting down');
}

/** `URL [--json | --problems]` */
export const printStatus: Step = async ([url = '', format], { say }) => {
  const snapshot = await readSnapshot(url).catch((error: Error) => error);
  if (snapshot instanceof Error) {
    say(
      `The service does not answer at ${url} (${snapshot.message}). ${format === '--problems' ? 'See "./items logs".' : 'Run "./items doctor" to find out why.'}`,
    );
    return UNAVAILABLE;
  }
  if (format === '--json') say(JSON.stringify(snapshot));
  else
    for (const line of format === '--problems'
      ? [...problemsOf(snapshot), ...drillFindings(snapshot)]
      : statusLines(snapshot))
      say(line);
  return problemsOf(snapshot).length === 0 ? 0 : 1;
};

/** With these, the service works and needs nobody yet, so they must not fail a script that checks the exit code. */
const isRemark = ({ kind, text }: Problem): boolean =>
  kind === 'at-limit' || kind === 'items-failing' || (kind === 'expiry' && text.endsWith(REPLACED_KEY_CURE));

/** No problem is known, but only because the checks in Redis have failed. A managed Redis has no `backup`, and may refuse them. */
const isUnchecked = ({ openProblems, storage, backup, instances }: Snapshot): boolean =>
  openProblems.every(isRemark) && !storage && Boolean(backup) && instances.some(({ state }) => state === 'ready');

export const problemsOf = (snapshot: Snapshot): string[] =>
  isUnchecked(snapshot)
    ? ['The items and the memory of Redis could not be checked. Read "./items logs api", and try again.']
    : snapshot.openProblems.filter((one) => !isRemark(one)).map(({ text }) => text);

const drillAgeMs = ({ at, backup }: Snapshot): number => (backup?.drillAt ? at - Date.parse(backup.drillAt) : Infinity);

/** For `doctor`. A drill needs an archive, and only one master. */
function drillFindings(snapshot: Snapshot): string[] {
  const { backup, storage, sets } = snapshot;
  const ageMs = drillAgeMs(snapshot);
  if (!backup?.at || storage?.hasArchive === false || sets.length > 1 || ageMs <= OLD_DRILL_MS) return [];
  return [
    `No drill has proved a backup ${ageMs === Infinity ? 'yet' : `for ${durationText(ageMs)}`}. Run "./items backup DIR --drill", and use the line for cron that it prints.`,
  ];
}

/** `URL DAYS`: fails if a drill is due. The last one ended a while after cron began it, so half a day less is enough. */
export const wasDrilled: Step = async ([url = '', days]) => {
  const ageMs = Math.abs(drillAgeMs(await readSnapshot(url)));
  return ageMs < (Number(days) - 0.5) * DAY_MS ? 0 : 1;
};

export function statusLines(snapshot: Snapshot): string[] {
  const { instances, processes, sets, storage, holding, subscriptions, backup, at, openProblems } = snapshot;
  const ready = instances.filter(({ state, silentMs }) => state === 'ready' && silentMs <= SILENT_AFTER_MS);
  const ofInstances = processes.find(({ role }) => role === 'instance');
  const wanted = Math.max(ready.length, ofInstances?.wanted ?? instances.length);
  const limit = storage?.limitBytes ? ` of ${sizeText(storage.limitBytes)}` : '';
  const rows: (readonly [string, string])[] = [
    ['Version', [snapshot.version, snapshot.commit && `(${snapshot.commit})`].filter(Boolean).join(' ')],
    ['Instances', `${ready.length} of ${wanted} ready${ofInstances ? missingText(ofInstances) : ''}`],
    ...processes
      .filter((one) => one !== ofInstances)
      .map((one) => [roleTitle(one.role), `${one.running} of ${one.wanted} running${missingText(one)}`] as const),
    ...sets.map((shard) => ['Redis', nodesOf(shard)] as const),
    [
      'Items',
      storage ? `${storage.items.toLocaleString('en')}; Redis uses ${sizeText(storage.usedBytes)}${limit}` : 'unknown',
    ],
    ['Held', holding ? counted(holding.webhooks, 'webhook') : 'off: there is no HOLD_URL'],
    ...(backup ? [['Backup', backupText(backup, at)] as const] : []),
    ...subscriptions.map(({ name, unread, leased, waiting, parked, behindSeconds }) => {
      const behind = behindSeconds > 0 ? `, ${durationText(1_000 * behindSeconds)} behind` : '';
      return ['Subscription', `${name}: ${unread + leased + waiting} to deliver, ${parked} parked${behind}`] as const;
    }),
  ];
  const problems = problemsOf(snapshot);
  return [
    ...rows.map(([name, value]) => `${name.padEnd(14)}${value}`),
    '',
    ...openProblems.filter(isRemark).map(({ kind, text }) => `${kind === 'at-limit' ? 'Limit' : 'Note'}: ${text}`),
    ...problems.map((text) => `Problem: ${text}`),
    problems.length === 0
      ? 'The service runs, and reports no problem.'
      : `The service reports ${counted(problems.length, 'problem')}.`,
  ];
}

function backupText({ at, drillAt }: BackupReport, nowMs: number): string {
  const ago = (time: string): string => `${durationText(Math.max(0, nowMs - Date.parse(time)))} ago`;
  if (at === null) return 'none yet: run "./items backup DIR"';
  return `${ago(at)}; ${drillAt === null ? 'no drill yet: run "./items restore DIR --drill"' : `last drill ${ago(drillAt)}`}`;
}

const nodesOf = ({ nodes }: ShardReport): string => nodes.map(({ address, state }) => `${address} ${state}`).join(', ');
