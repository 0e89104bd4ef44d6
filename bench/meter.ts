// The CPU time that one piece of work costs some processes, without what they take when idle.
import { setTimeout as sleep } from 'node:timers/promises';

/** By role. */
export type Seconds = Readonly<Record<string, number>>;
export type Meter = (work: () => Promise<unknown>) => Promise<Seconds>;

const IDLE_SAMPLES = 3;
const IDLE_SAMPLE_MS = 500;

export const mapRoles = (seconds: Seconds, change: (value: number, role: string) => number): Seconds =>
  Object.fromEntries(Object.entries(seconds).map(([role, value]) => [role, change(value, role)]));

export const sumOf = (seconds: Seconds): number => Object.values(seconds).reduce((sum, value) => sum + value, 0);

/** The processes must be idle now. On a busy machine, work takes long, and their polling would otherwise count as its cost. */
export async function meterOf(read: () => Seconds): Promise<Meter> {
  const spend = async (work: () => Promise<unknown>) => {
    const [before, startedMs] = [read(), performance.now()];
    await work();
    return { used: mapRoles(read(), (now, role) => now - (before[role] ?? 0)), ms: performance.now() - startedMs };
  };
  let idlePerMs: Seconds = {};
  for (let i = 0; i < IDLE_SAMPLES; i++) {
    const { used, ms } = await spend(() => sleep(IDLE_SAMPLE_MS));
    const least = idlePerMs;
    idlePerMs = mapRoles(used, (seconds, role) => Math.max(0, Math.min(seconds / ms, least[role] ?? Infinity)));
  }
  return async (work) => {
    const { used, ms } = await spend(work);
    return mapRoles(used, (seconds, role) => Math.max(0, seconds - (idlePerMs[role] ?? 0) * ms));
  };
}

/** The CPU seconds of this process, when it is the client. */
export function ownSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}
