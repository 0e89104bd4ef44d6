// Loaded into the measured instance. It counts CPU time there, so that neither a busy machine nor a late sender changes it.
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { isMainThread } from 'node:worker_threads';

/** Since the reading before. */
export type Reading = { readonly stallMs: number; readonly cpuMs: number; readonly peakMb: number };

const TICK_MS = 4;
const msOf = ({ user, system }: NodeJS.CpuUsage): number => (user + system) / 1_000;
let [lastTickMs, stallMs, startMs] = [0, 0, 0];

/** A timer runs in each turn of the event loop, and so do the requests of others. */
function tick(): void {
  const nowMs = msOf(process.threadCpuUsage());
  [stallMs, lastTickMs] = [Math.max(stallMs, nowMs - lastTickMs), nowMs];
}

function read(): Reading {
  tick();
  const peakKb = Number(/VmHWM:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]);
  const reading = { stallMs, cpuMs: msOf(process.cpuUsage()) - startMs, peakMb: peakKb / 1_024 };
  // Resets the peak, see proc_pid_clear_refs(5).
  writeFileSync('/proc/self/clear_refs', '5');
  [stallMs, startMs] = [0, msOf(process.cpuUsage())];
  return reading;
}

if (isMainThread) {
  setInterval(tick, TICK_MS).unref();
  // A container outlives a benchmark that was killed.
  const abandoned = setTimeout(() => process.exit(1), 600_000).unref();
  createServer((_request, response) => {
    abandoned.refresh();
    response.end(JSON.stringify(read()));
  })
    .listen(Number(process.env['METER_PORT']), '127.0.0.1')
    .unref();
}
