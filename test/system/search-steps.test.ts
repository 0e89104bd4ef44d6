// No search does much between two pauses, whatever the text and the items are. Steps are counted, because times vary.
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { FileWriter, storeSegment } from '../../src/features/archive/format/file-writer.ts';
import { NO_ID } from '../../src/model/log-id.ts';
import { itemAt } from '../../src/model/item.ts';
import { scanSegment } from '../../src/features/archive/redis/segment-scan.ts';
import { EventFinder } from '../../src/features/search/event-finder.ts';
import { fieldIn } from '../../src/features/search/form-field.ts';
import { readJson, stringsIn } from '../../src/features/search/json-tokens.ts';
import { Query } from '../../src/features/search/query.ts';
import { atOnce, bytesIn, textOf, trimmed } from '../../src/features/search/work.ts';
import { keepsAll, memoryEventLog } from '../support/memory-event-log.ts';
import { MemoryFiles } from '../support/memory-files.ts';

const steps = { sincePause: 0, most: 0 };
async function pace(): Promise<void> {
  steps.most = Math.max(steps.most, steps.sincePause);
  steps.sincePause = 0;
}

/** A step is about one character that is read. The texts here have more, so one pass over them at once is too much. */
const MAX_STEPS = 200_000;
const LENGTH = 300_000;

type Cost = (self: string, args: readonly unknown[], result: unknown) => number;
const lengthOf = (value: unknown): number => (typeof value === 'string' ? value.length : 0);
const ofText: Cost = (self) => self.length;
const COSTS: readonly (readonly [owner: object, method: string, Cost])[] = [
  [String.prototype, 'charCodeAt', () => 1],
  [String.prototype, 'charAt', () => 1],
  [String.prototype, 'replaceAll', ofText],
  [String.prototype, 'split', ofText],
  [String.prototype, 'trim', (self, _, result) => self.length - lengthOf(result)],
  // It sorts runs of accents, and compares about eight in a step.
  [String.prototype, 'normalize', (self) => self.length ** 2 / 8],
  [Array.prototype, 'toSorted', (self) => self.length * Math.log2(self.length + 1)],
  [JSON, 'parse', (_, [text]) => lengthOf(text)],
  [Buffer, 'from', (_, [text]) => lengthOf(text)],
  [Buffer.prototype as object, 'toString', (_self, _args, text) => lengthOf(text)],
];

/** The most steps between two pauses. Spies of vitest would keep each of millions of calls. */
async function mostStepsIn(work: () => Promise<unknown>): Promise<number> {
  type Method = (this: string, ...args: unknown[]) => unknown;
  const restore: (() => void)[] = [];
  const wrap = (owner: object, name: string, wrapped: (real: Method) => Method): void => {
    const real = Reflect.get(owner, name) as Method;
    Reflect.set(owner, name, wrapped(real));
    restore.push(() => Reflect.set(owner, name, real));
  };
  for (const [owner, name, cost] of COSTS) {
    wrap(
      owner,
      name,
      (real) =>
        function (...args) {
          const result = real.apply(this, args);
          steps.sincePause += cost(this, args, result);
          return result;
        },
    );
  }
  // All other methods of a regular expression call this one.
  wrap(
    RegExp.prototype,
    'exec',
    (real) =>
      function (text) {
        const { lastIndex, global, sticky } = this as unknown as RegExp;
        const found = real.call(this, text) as RegExpExecArray | null;
        const from = global || sticky ? lastIndex : 0;
        steps.sincePause += found ? found.index + found[0].length - from : sticky ? 1 : lengthOf(text) - from;
        return found;
      },
  );
  steps.most = steps.sincePause = 0;
  try {
    await work();
    await pace();
  } finally {
    for (const undo of restore) undo();
  }
  return steps.most;
}

const UNITS = String.raw`0, 0 a a1 ab12cd. ß ss + % %41 %FC %C3%BC %2541 \n \u0041 &amp; & a=1& [ "a", ж 😀 각`.split(
  ' ',
);
const unit = fc.constantFrom(...UNITS, ' ', 'a ', '\u0301\u0316', '\r\n', '"a":1,', '{"a":', '1 ', '\u200b', 'İ’');
const FRAMES = [
  ['', ''],
  ['x', 'y'],
  ['text=', '&type=paid'],
  ['{"a":"', '"}'],
  ['["a",', '1]'],
  ['{', '"b":1}'],
  ['--b\r\nContent-Disposition: form-data; name="a"\r\n\r\n', '\r\n--b--'],
] as const;
const frame = fc.constantFrom(...FRAMES);
const textWith = (repeated: string, length: number, [before, after]: readonly [string, string]): string =>
  before + repeated.repeat(Math.ceil(length / repeated.length)) + after;
const END = { ms: 9, seq: 0 };

test('a search and its rows pause, for any text and content', { timeout: 300_000 }, () =>
  fc.assert(
    fc.asyncProperty(
      unit,
      frame,
      frame,
      fc.constantFrom(16, 60, 198, 990, LENGTH),
      async (repeated, ofContent, ofTyped, length) => {
        const content = { kind: 'string', text: textWith(repeated, LENGTH, ofContent) } as const;
        const items = [itemAt({ ms: 1, seq: 0, partition: 0 }, { content, details: {} }, 'shop')];
        const typed = textWith(repeated, length, ofTyped[0] === '' ? ['', '1'] : ofTyped);
        const finder = new EventFinder(
          memoryEventLog(1, async () => items),
          { find: async () => null },
          { pace },
        );
        const most = await mostStepsIn(async () => {
          const query = await finder.run(Query.of(typed, 'whole'));
          let asked = 0;
          // A long text that is found part by part repeats the same steps for seconds.
          await finder.page({
            filter: { space: '' },
            visible: null,
            query,
            before: [END],
            limit: 1,
            isWanted: () => ++asked < 800,
          });
          await finder.summariesOf(items, null);
        });
        expect(most).toBeLessThan(MAX_STEPS);
      },
    ),
    {
      seed: 68,
      numRuns: 40,
      endOnFailure: true,
      examples: [
        ['0,', FRAMES[0], FRAMES[0], 198],
        ['\u0301\u0316', FRAMES[1], FRAMES[1], LENGTH],
        ['"a":1,', FRAMES[5], FRAMES[5], LENGTH],
        ['0,', FRAMES[4], FRAMES[4], LENGTH],
        ['a=1&', FRAMES[2], FRAMES[2], 198],
        ['%C3%BC', FRAMES[2], FRAMES[2], LENGTH],
        [' ', FRAMES[1], FRAMES[0], LENGTH],
        ['%FC', FRAMES[2], FRAMES[2], 198],
        ['1-', FRAMES[0], FRAMES[0], 16],
        ['1 ', FRAMES[0], FRAMES[1], 60],
        ['\u200b', FRAMES[1], FRAMES[1], LENGTH],
        ['" a', FRAMES[1], FRAMES[1], 990],
      ],
    },
  ),
);

test.each(['a', '\n', 'ж😀'])('a large item of %j in the archive is read whole, with pauses', async (repeated) => {
  const content = repeated.repeat(1_100_000);
  const item = {
    partition: 0,
    id: '1-0',
    digest: '0'.repeat(40),
    source: 'shop',
    kind: 'string',
    token: 't',
    details: '{"dedupKey":"k"}',
    original: null,
    content,
  } as const;
  const [files, writer] = [new MemoryFiles(), new FileWriter()];
  writer.add(item);
  const range = { after: NO_ID, last: '1-0' };
  const segment = await storeSegment(files, writer, { partition: 0, ...range, expired: NO_ID }, 0);
  const kept: unknown[] = [];
  const most = await mostStepsIn(async () => {
    for await (const step of scanSegment(files, segment, range, { terms: [[]], pace }, keepsAll))
      kept.push(...step.kept);
  });
  expect(kept).toEqual([item]);
  expect(most).toBeLessThan(MAX_STEPS);
});

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

test('in steps, the same texts are JSON as for JSON.parse', () => {
  const bit = fc.constantFrom(
    ...String.raw`{ } [ ] , : " "a" "\n" "\u00e4" "\x" 0 1 - . e + true nul`.split(' '),
    ' ',
    '\n',
    '\0',
    '0'.repeat(5_000),
  );
  const changed = fc
    .tuple(fc.json(), fc.nat(), bit)
    .map(([json, at, added]) => json.slice(0, at % json.length) + added + json.slice((at % json.length) + (at % 2)));
  fc.assert(
    fc.property(
      fc.oneof(
        fc.json(),
        changed,
        fc.array(bit).map((bits) => bits.join('')),
      ),
      (text) => {
        expect(atOnce(readJson(text, () => {}))).toBe(isJson(text));
      },
    ),
    { numRuns: 3_000 },
  );
});

test('in steps, long texts are read as they are at once', () => {
  const long = fc
    .array(fc.tuple(fc.constantFrom(' ', '\n', 'a', 'ж', '😀', '"', '%', '&', '\0'), fc.nat(50_000)), { maxLength: 5 })
    .map((runs) => runs.map(([char, times]) => char.repeat(times)).join(''));
  fc.assert(
    fc.property(long, (text) => {
      const form = Buffer.from(
        new URLSearchParams({ other: text, text: text.replaceAll('\n', '\r\n'), last: '' }).toString(),
      );
      const read = [textOf(Buffer.from(text)), fieldIn(form, 'text')].map(atOnce);
      expect([...read, atOnce(stringsIn(JSON.stringify({ text })))['text']].map((one) => one === text)).toEqual([
        true,
        true,
        true,
      ]);
      expect([atOnce(trimmed(text)) === text.trim(), atOnce(bytesIn(text))]).toEqual([true, Buffer.byteLength(text)]);
    }),
    { numRuns: 25 },
  );
});
