// Instances do not get ready while Redis lacks items of the archive. That can take long, or need a person.
import { setTimeout as sleep } from 'node:timers/promises';
import { commandName } from '../src/features/auth/command-name.ts';
import type { ArchiverAddress } from './archiver.ts';
import type { Instance } from './instance.ts';
import { LONGEST_MS } from './wait.ts';

const INTERVAL_MS = 500;

type Options = {
  readonly dir: string;
  readonly isContainer?: boolean;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal | undefined;
};

/** `waitedMs`: when an instance last waited for the archive (monotonic). */
type WaitState = { isOver: boolean; waitedMs: number };

/** Why a program is not ready; empty if it is, or does not respond. */
async function whyNotReady(host: string, port: number | string): Promise<string> {
  try {
    const response = await fetch(`http://${host}:${port}/readyz`, { signal: AbortSignal.timeout(2_000) });
    return ((await response.json()) as { detail?: string }).detail ?? '';
  } catch {
    return '';
  }
}

function whatToDo({ settings }: ArchiverAddress, { dir, isContainer = false }: Options): string {
  const hasKey = !isContainer && Object.keys(settings).some((name) => name.startsWith('ARCHIVE_ACCESS_KEY_ID'));
  return [
    `Redis is empty, and ${settings['ARCHIVE_URL']} has items. If that is not your archive, correct ARCHIVE_URL.`,
    `Otherwise leave this running, and rebuild Redis from another terminal${hasKey ? ' that has the access key of the bucket' : ''}:`,
    isContainer
      ? 'docker exec NAME items archive rebuild'
      : `${commandName('archive')} rebuild --data ${/^[\w./-]+$/.test(dir) ? dir : JSON.stringify(dir)}`,
  ].join('\n          ');
}

/** Says what the instance waits for. */
async function watch(instance: Instance, archiver: ArchiverAddress, options: Options, state: WaitState): Promise<void> {
  const said = new Set<string>();
  const sayOnce = (line: string): void => {
    if (!said.has(line)) options.say(line);
    said.add(line);
  };
  while (!state.isOver) {
    await sleep(INTERVAL_MS, undefined, { ref: false });
    if (!/Rebuild Redis|older than the archive/.test(await whyNotReady(instance.host, instance.metricsPort))) continue;
    state.waitedMs = performance.now();
    const why = await whyNotReady(archiver.host, new URL(archiver.url).port);
    if (state.isOver) return;
    sayOnce('The instances wait until Redis has the items of the archive.');
    if (why.includes('Rebuild Redis')) sayOnce(whatToDo(archiver, options));
    else if (why.includes('; ')) sayOnce(`${archiver.name}: ${why.slice(why.indexOf('; ') + 2)}`);
  }
}

/** Waits until the instances are ready. The time limit does not apply while they wait for the archive. */
export async function untilReady(
  instances: readonly Instance[],
  archiver: ArchiverAddress | undefined,
  options: Options,
): Promise<void> {
  const state = { isOver: false, waitedMs: -Infinity };
  const [first] = instances;
  if (first !== undefined && archiver !== undefined) void watch(first, archiver, options, state);
  const ready = async (instance: Instance): Promise<void> => {
    const startedMs = performance.now();
    await instance.ready(LONGEST_MS, options.signal).catch((error: unknown) => {
      const isLate = instance.running && options.signal?.aborted !== true;
      if (isLate && state.waitedMs > startedMs) return ready(instance);
      throw error;
    });
  };
  try {
    await Promise.all(
      instances.map(async (instance) => {
        await ready(instance);
        options.say(`${instance.name} is up, port ${instance.port}.`);
      }),
    );
  } finally {
    state.isOver = true;
  }
}
