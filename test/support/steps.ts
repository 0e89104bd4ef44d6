// Counts the work of a function, whatever the machine: executed blocks of code, allocated memory, and characters that built-in
// functions pass. Needs `node --expose-gc` with a large `--min-semi-space-size`.
import { Session } from 'node:inspector';
import { getHeapStatistics } from 'node:v8';

const session = new Session();
session.connect();
session.post('Profiler.enable');
// Counts only modules that are loaded after this.
session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });

/** Resets the counts. */
function takeBlocks(): number {
  let blocks = 0;
  session.post('Profiler.takePreciseCoverage', (error, { result }) => {
    if (error !== null) throw error;
    for (const { functions } of result)
      for (const { ranges } of functions) for (const { count } of ranges) blocks += count;
  });
  return blocks;
}

let passed = 0;

type Method = (...args: readonly unknown[]) => unknown;

/** Adds `lengthOf(this, args, result)` to `passed` with each call. */
function watch(owner: object, name: string, lengthOf: (self: never, args: never, result: never) => number): void {
  const original = Reflect.get(owner, name) as Method;
  const replacement = function (this: unknown, ...args: readonly unknown[]): unknown {
    const result = Reflect.apply(original, this, args);
    passed += lengthOf(this as never, args as never, result as never);
    return result;
  };
  Object.defineProperty(owner, name, { value: replacement, configurable: true, writable: true });
}

const found = ({ length }: { length: number }, [, from = 0]: [unknown, number?], at: number): number =>
  (at === -1 ? length : at) - from;
watch(String.prototype, 'indexOf', found);
watch(Uint8Array.prototype, 'indexOf', found);
watch(Buffer.prototype, 'indexOf', found);
watch(String.prototype, 'includes', ({ length }: string) => length);
watch(Buffer, 'concat', (_self, _args, { length }: Buffer) => length);
watch(Buffer.prototype, 'copy', (_self, _args, length: number) => length);
watch(Uint8Array.prototype, 'set', (_self, [{ length }]: [ArrayLike<number>]) => length);
const exec = Reflect.get(RegExp.prototype, 'exec');
// oxlint-disable-next-line no-extend-native
RegExp.prototype.exec = function (text) {
  const from = this.global || this.sticky ? this.lastIndex : 0;
  const match = exec.call(this, text);
  passed += (match === null ? (this.sticky ? from : text.length) : match.index + match[0].length) - from;
  return match;
};

const usedBytes = (): number => getHeapStatistics().used_heap_size;
/** Half of the space for new objects. A collection during the work would hide what it allocated. */
const MAX_UNCOLLECTED_BYTES = 67_108_864;
let collectedBytes = usedBytes();

export type Steps = { readonly blocks: number; readonly bytes: number; readonly passed: number };

/** Its blocks are all since the last call, because taking the counts is slow. So do little between two calls. */
export async function stepsOf(work: () => unknown): Promise<Steps> {
  if (usedBytes() > collectedBytes + MAX_UNCOLLECTED_BYTES) {
    globalThis.gc?.();
    collectedBytes = usedBytes();
  }
  passed = 0;
  const before = usedBytes();
  await work();
  const bytes = usedBytes() - before;
  return { passed, bytes, blocks: takeBlocks() };
}
