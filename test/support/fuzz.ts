// Runs the tests named `*fuzz.test.ts`: briefly and with the seed 1, or for long and with a new seed by `npm run fuzz`.
import { randomInt } from 'node:crypto';
import fc from 'fast-check';

const IS_LONG = process.env['FUZZ'] === 'long';
/** A failure prints its seed, and `FUZZ_SEED` repeats the run. */
const seed = Number(process.env['FUZZ_SEED'] ?? (IS_LONG ? randomInt(2 ** 31) : 1));
const LONG_RUN = { factor: 100, maxMs: 30_000 };

/** The parameters for `fc.assert`. The long run has up to a hundred times as many inputs. */
export const fuzzRuns = (quickRuns: number) =>
  IS_LONG
    ? { seed, numRuns: LONG_RUN.factor * quickRuns, interruptAfterTimeLimit: LONG_RUN.maxMs }
    : { seed, numRuns: quickRuns };

/** A text of any length: `start`, many `first`, `middle`, as many `second`, and `end`. So it can repeat, and nest. */
type Shape = Readonly<Record<'start' | 'first' | 'middle' | 'second' | 'end', string>>;

function shapesOf(pieces: readonly string[]): fc.Arbitrary<Shape> {
  const part = (minLength: number) => fc.string({ unit: fc.constantFrom(...pieces), minLength, maxLength: 3 });
  return fc.record({ start: part(0), first: part(1), middle: part(0), second: part(0), end: part(0) });
}

function textOf({ start, first, middle, second, end }: Shape, length: number): string {
  const times = Math.ceil(length / (first.length + second.length));
  // Decoded from bytes like a body. A joined string would be flattened in the measured time.
  return Buffer.from(start + first.repeat(times) + middle + second.repeat(times) + end).toString();
}

type Parse = (text: string) => unknown;

async function cpuMsOf(parse: Parse, text: string): Promise<number> {
  const before = process.threadCpuUsage();
  await parse(text);
  const { user, system } = process.threadCpuUsage(before);
  return (user + system) / 1_000;
}

/** For a text that is 16 times as long, quadratic time grows 256-fold. The rest is room for caches and the collector. */
const GROWTH = { ofLength: 16, maxOfTime: 64 };
/** The kernel may count CPU time in steps of a few milliseconds. */
const NOISE_MS = 25;
const TRIES = 5;

/** Throws if the time grows too fast in each try. Compilation or a busy machine spoil only some. */
async function checkGrowth(parse: Parse, shape: Shape, length: number): Promise<void> {
  const [short, long] = [textOf(shape, length / GROWTH.ofLength), textOf(shape, length)];
  for (let tries = 1; ; tries++) {
    const longMs = await cpuMsOf(parse, long);
    if (longMs < NOISE_MS) return;
    let shortMs = 0;
    for (let n = 0; n < GROWTH.ofLength; n++) shortMs += (await cpuMsOf(parse, short)) / GROWTH.ofLength;
    if (longMs <= GROWTH.maxOfTime * shortMs) return;
    if (tries === TRIES)
      throw new Error(`${short.length} characters took ${shortMs.toFixed(2)} ms, and ${long.length} took ${longMs} ms`);
  }
}

/**
 * Gives `parse` texts that repeat and nest these pieces of its syntax. It must not throw, so it has to catch the errors that it
 * expects. Only the long run measures CPU time, and fails if that grows faster than the text.
 */
export async function expectLinearTime(pieces: readonly string[], parse: Parse, maxLength = 262_144): Promise<void> {
  const property = fc.asyncProperty(shapesOf(pieces), async (shape) => {
    await parse(textOf(shape, Math.min(maxLength, 256)));
    if (!IS_LONG) return;
    // The shorter text first, because quadratic time can take minutes with the longer one.
    for (const length of [maxLength / 8, maxLength]) await checkGrowth(parse, shape, length);
  });
  await fc.assert(property, { ...fuzzRuns(30), endOnFailure: true });
}
