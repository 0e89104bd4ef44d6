// Measures one job in the service, and then in its baseline.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Ask } from '../ask.ts';
import { endedChildrenSeconds } from '../cpu.ts';
import { ownSeconds } from '../meter.ts';
import type { Deployment } from './deployment.ts';
import type { Tools } from './tools.ts';

type Work = () => Promise<unknown>;

export type Options = {
  /** Whether the work is that of a client library, so that the time of this process counts. That of commands always does. */
  readonly countsOwnTime?: boolean;
  /** Whether later rows need its effect. If `--rows` leaves it out, it is done without being measured. */
  readonly isNeeded?: boolean;
};

export type Measure = {
  /** `count` is the number of items, requests or starts. */
  readonly jobs: (name: string, count: number, ours: Work, baseline?: Work, options?: Options) => Promise<void>;
  /** The same requests to both. */
  readonly requests: (
    name: string,
    count: number,
    work: (ask: Ask) => Promise<unknown>,
    options?: Options,
  ) => Promise<void>;
};

/** The server process of a command ends after the command, and its time counts only then. */
const BACKEND_END_MS = 50;

const clientSeconds = (countsOwnTime: boolean): number =>
  endedChildrenSeconds(process.pid) + (countsOwnTime ? ownSeconds() : 0);

export async function baselineSeconds({ baseline }: Tools, work: Work, countsOwnTime = false): Promise<number> {
  const seconds = (): number => baseline.seconds() + clientSeconds(countsOwnTime);
  const before = seconds();
  await work();
  await sleep(BACKEND_END_MS);
  return seconds() - before;
}

/** The deployment must be idle now. */
export async function measureIn(tools: Tools, deployment: Deployment): Promise<Measure> {
  const { sheet, baseline } = tools;
  const meter = await deployment.newMeter();
  const jobs: Measure['jobs'] = async (name, count, ours, other, { countsOwnTime = false, isNeeded = false } = {}) => {
    if (!sheet.wants(name)) {
      if (isNeeded) await Promise.all([ours(), other?.()]);
      return;
    }
    try {
      const before = clientSeconds(countsOwnTime);
      const seconds = { ...(await meter(ours)), client: clientSeconds(countsOwnTime) - before };
      sheet.add(name, {
        count,
        seconds,
        baselineSeconds: other && (await baselineSeconds(tools, other, countsOwnTime)),
      });
    } catch (error) {
      sheet.fail(name, error as Error);
    }
  };
  return {
    jobs,
    requests: (name, count, work, options) =>
      jobs(
        name,
        count,
        () => work(deployment.ask),
        () => work(baseline.ask),
        options,
      ),
  };
}
