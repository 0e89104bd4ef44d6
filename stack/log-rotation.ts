// Keeps the logs of `npm run up` as small as Compose does: NAME.log, and the older NAME.log.1 and NAME.log.2.
import { closeSync, existsSync, fstatSync, ftruncateSync, openSync, readSync, renameSync, statSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { PollLoop } from '../src/lib/poll-loop.ts';

const MAX_BYTES = 10_000_000;
const POLL_MS = 5_000;

/** Goes on until the process ends, and does not keep it alive. */
export function rotateLogs(paths: ReadonlySet<string>): PollLoop {
  return new PollLoop(async () => {
    // A log that cannot be rotated, as on a full disk, must not stop the service.
    for (const path of paths) await rotateLog(path, MAX_BYTES).catch(() => {});
  }, POLL_MS);
}

/**
 * Copies and empties the file, because its program cannot open another one. It empties it first, so that this also works on
 * a full disk. Of a file with over twice `maxBytes`, only that much of its end is kept.
 */
export async function rotateLog(path: string, maxBytes: number): Promise<void> {
  if (statSync(path).size < maxBytes) return;
  const lines = takeEnd(path, 2 * maxBytes);
  if (existsSync(`${path}.1`)) renameSync(`${path}.1`, `${path}.2`);
  await writeFile(`${path}.1`, lines);
}

/** What the program may add while the file is read. */
const SPARE_BYTES = 1_000_000;

function takeEnd(path: string, maxBytes: number): Buffer {
  const file = openSync(path, 'r+');
  try {
    const { size } = fstatSync(file);
    const start = Math.max(0, size - maxBytes);
    const bytes = Buffer.allocUnsafe(size - start + SPARE_BYTES);
    let length = 0;
    // Until the present end, so that only a line between the last read and the truncation is lost.
    for (let read = -1; read !== 0; length += read)
      read = readSync(file, bytes, length, bytes.length - length, start + length);
    ftruncateSync(file);
    const end = bytes.subarray(0, length);
    return start === 0 ? end : end.subarray(end.indexOf('\n') + 1);
  } finally {
    closeSync(file);
  }
}
