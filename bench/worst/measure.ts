// Sends one input, alone and twenty times at once, and holds its cost against the targets.
import { request } from 'node:http';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { times, type WorstInput, type WorstRequest } from './input.ts';
import { CREDENTIALS, type Instance, MEMORY_MB } from './instance.ts';

export const TARGETS = { stallMs: 100, strangerMsPerMb: 50, peakMb: MEMORY_MB };
export const AT_ONCE = 20;
/** The median of these counts. */
const ALONE = 3;
/** A smaller request counts as this size, because each has a fixed cost. */
const MIN_MB = 0.2;
const MAX_SILENCE_MS = 60_000;

const COMPRESS = { gzip: gzipSync, zstd: zstdCompressSync };

function encoded({ method, path, headers, body, encoding, unpackedBytes, leavesAt }: WorstRequest, isStranger = false) {
  const plain = typeof body === 'string' ? Buffer.from(body) : body;
  return {
    method: method ?? (plain === undefined ? 'GET' : 'POST'),
    path,
    leavesAt,
    headers: {
      // Otherwise the instance closes at once after an early response, and the sender can miss it.
      connection: 'keep-alive',
      ...(!isStranger && CREDENTIALS),
      ...(plain && { 'content-type': 'application/json' }),
      ...(encoding && { 'content-encoding': encoding }),
      ...headers,
    },
    body: plain && encoding ? COMPRESS[encoding](plain) : plain,
    mb: ((unpackedBytes ?? plain?.length ?? 0) + path.length + JSON.stringify(headers ?? {}).length) / 1e6,
  };
}

type Answer = { readonly status: number; readonly start: string };

/** Reads the whole response. The status is 0 if there was none. */
const send = (url: string, { body, leavesAt, ...options }: ReturnType<typeof encoded>): Promise<Answer> =>
  new Promise((resolve) => {
    const answer = { status: 0, start: '' };
    const sent = request(url, { ...options, agent: false, timeout: MAX_SILENCE_MS }, (response) => {
      answer.status = response.statusCode ?? 0;
      response.once('data', (data: Buffer) => (answer.start = data.toString('utf8', 0, 300)));
      if (leavesAt !== undefined) response.on('data', (data: Buffer) => data.includes(leavesAt) && sent.destroy());
      response.on('error', () => {}).once('close', () => sent.destroy());
    });
    sent.on('timeout', () => sent.destroy()).on('error', (error) => (answer.start ||= error.message));
    sent.once('close', () => resolve(answer)).end(body);
  });

const median = (values: readonly number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1] ?? NaN;

export type Cost = {
  readonly mb: number;
  readonly stallMs: number;
  readonly cpuMs: number;
  readonly strangerMsPerMb: number | null;
  /** Infinity if the instance has ended. */
  readonly peakMb: number;
  /** Of the requests that came at once. */
  readonly statuses: readonly number[];
  readonly misses: readonly string[];
};

export async function measure(instance: Instance, input: WorstInput): Promise<Cost> {
  const { prepare, status, isStranger, isSavedAfterHolding } = input;
  const requests = await prepare(instance);
  const same = typeof requests === 'function' ? undefined : encoded(requests, isStranger);
  const nth = (n: number) => same ?? encoded((requests as (n: number) => WorstRequest)(n), isStranger);
  const run = async (all: readonly ReturnType<typeof encoded>[]) => {
    await instance.read();
    const answers = await Promise.all(all.map((one) => send(instance.url, one)));
    if (isSavedAfterHolding === true) await instance.saveHeld();
    return { answers, ...((await instance.read()) ?? { stallMs: NaN, cpuMs: NaN, peakMb: Infinity }) };
  };

  // First, so that the other figures do not include the compilation.
  const together = await run(times(AT_ONCE, (n) => nth(ALONE + n)));
  const alone = [];
  for (let n = 0; n < ALONE; n++) alone.push(await run([nth(n)]));

  const { mb } = nth(0);
  const [stallMs, cpuMs] = [median(alone.map((one) => one.stallMs)), median(alone.map((one) => one.cpuMs))];
  const strangerMsPerMb = isStranger === true ? cpuMs / Math.max(mb, MIN_MB) : null;
  const peakMb = Math.max(together.peakMb, ...alone.map((one) => one.peakMb));
  const wrong = alone.flatMap(({ answers }) => answers).find((answer) => answer.status !== status);
  const misses = [
    wrong !== undefined && `got ${wrong.status} instead of ${status}: ${wrong.start}`,
    stallMs > TARGETS.stallMs && 'stall',
    (strangerMsPerMb ?? 0) > TARGETS.strangerMsPerMb && 'CPU time',
    peakMb > TARGETS.peakMb && 'memory',
  ].filter((miss) => miss !== false);
  return { mb, stallMs, cpuMs, strangerMsPerMb, peakMb, statuses: together.answers.map((one) => one.status), misses };
}
