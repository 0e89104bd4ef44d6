// CPU time of processes on Linux. On a shared machine, it varies less than throughput.
import { readdirSync, readFileSync } from 'node:fs';

/**
 * The CPU time in seconds of all threads of a process and its descendants: PostgreSQL, nginx and Redis use child processes.
 * Precise enough for samples of 0.1 s, unlike the ticks in /proc/PID/stat.
 */
export function cpuSeconds(pid: number): number {
  const threads = readdirSync(`/proc/${pid}/task`).map((id) => ifAlive(() => nanoseconds(`/proc/${pid}/task/${id}`)));
  const own = threads.reduce((sum, time) => sum + time, 0) / 1e9;
  return childrenOf(pid).reduce((sum, child) => sum + ifAlive(() => cpuSeconds(child)), own);
}

/** The CPU time of the children that have ended, and of theirs. Linux counts it in hundredths of a second. */
export function endedChildrenSeconds(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const [user, system] = stat.slice(stat.lastIndexOf(')')).split(' ').slice(14, 16);
  return (Number(user) + Number(system)) / 100;
}

const nanoseconds = (task: string): number => Number(readFileSync(`${task}/schedstat`, 'utf8').split(' ', 1)[0]);

function childrenOf(pid: number): number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8');
  return children.split(' ').filter(Boolean).map(Number);
}

/** 0 for a process or thread that has just ended. */
function ifAlive(read: () => number): number {
  try {
    return read();
  } catch {
    return 0;
  }
}
