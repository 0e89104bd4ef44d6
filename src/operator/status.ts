// `./items status`: one snapshot of the status page as text.
import { counted, durationText, SILENT_AFTER_MS } from '../status/problems.ts';
import type { BackupReport, SetReport, Snapshot } from '../status/report.ts';
import { sizeText, type Step } from './step.ts';

/** By then every instance has sent its figures, and Redis has counted the items. */
const SNAPSHOTS = 3;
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
  let text = '';
  for await (const chunk of response.body.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    const data = [...text.matchAll(/^data: (.*)\n/gm)][SNAPSHOTS - 1]?.[1];
    if (data !== undefined) return JSON.parse(data) as Snapshot;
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
  else for (const line of format === '--problems' ? problemsOf(snapshot) : statusLines(snapshot)) say(line);
  return problemsOf(snapshot).length === 0 ? 0 : 1;
};

export const problemsOf = ({ openProblems, problems }: Snapshot): string[] =>
  (openProblems ?? problems).map(({ text }) => text);

export function statusLines(snapshot: Snapshot): string[] {
  const { instances, sets, storage, holding, subscriptions, backup, at } = snapshot;
  const ready = instances.filter(({ state, silentMs }) => state === 'ready' && silentMs <= SILENT_AFTER_MS);
  const limit = storage?.limitBytes ? ` of ${sizeText(storage.limitBytes)}` : '';
  const rows: (readonly [string, string])[] = [
    ['Version', [snapshot.version, snapshot.commit && `(${snapshot.commit})`].filter(Boolean).join(' ')],
    ['Instances', `${ready.length} of ${instances.length} ready`],
    ...sets.map((set) => ['Redis', nodesOf(set)] as const),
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

const nodesOf = ({ nodes }: SetReport): string => nodes.map(({ address, state }) => `${address} ${state}`).join(', ');
