// An import that is killed at any moment, with a faulty service, ends with the right totals.
import { readFileSync, writeSync } from 'node:fs';
import { type FileHandle, open, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { AppendedFile } from '../../../client/cli/appended-file.ts';
import { FailedLines } from '../../../client/cli/failed-lines.ts';
import { type Form } from '../../../client/cli/import-form.ts';
import { importLines } from '../../../client/cli/import-lines.ts';
import { countsText, ImportProgress, progressLine } from '../../../client/cli/import-progress.ts';
import { NothingSaved, runImport } from '../../../client/cli/import-run.ts';
import { type ImportState, newState, obstacle, readState, writeState } from '../../../client/cli/import-state.ts';
import { ItemsClient } from '../../../client/items-client.ts';
import { MAX_MESSAGE_BYTES } from '../../../client/limits.ts';
import { ReadAhead } from '../../../client/read-ahead.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { type Fault, ScriptedService } from '../../support/scripted-service.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const dir = temporaryFolder('import');
const failedPath = join(dir, 'failed.ndjson');

const start = (): ImportState => newState({ url: 'http://items', form: 'items', file: null, idempotencyKey: 'k' });
const ITEMS = { format: 'items', layout: 'lines' } as const;

/** In chunks that end anywhere, like a file. */
async function* pieces(bytes: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}

type Run = {
  savedIds?: AppendedFile;
  state?: ImportState;
  form?: Form;
  chunkBytes?: number;
  save?: (now: ImportState) => Promise<void>;
};
const SELDOM_MS = 1e9;

/** Imports the lines that this state has not read. Returns the error that ended it. */
async function runOnce(service: ScriptedService, file: Buffer, run: Run): Promise<Error | undefined> {
  const { state = start(), form = ITEMS, chunkBytes = 50_000, save } = run;
  const failed = await FailedLines.open(failedPath, state.failedBytes);
  const { signal } = new AbortController();
  const client = new ItemsClient({ baseUrl: service.url, retry: { baseMs: 0, capMs: 0 } });
  const lines = importLines(pieces(file, chunkBytes), form, { skippedLines: state.lines });
  const saving = save === undefined ? { save: async () => {}, saveEveryMs: SELDOM_MS } : { save, saveEveryMs: 0 };
  const importing = runImport({ client, state, failed, savedIds: run.savedIds ?? null, signal, lines, ...saving });
  const error = await importing.then(
    () => undefined,
    (reason: Error) => reason,
  );
  await failed.close();
  return error;
}

const LINES = Array.from({ length: 120 }, (_, n) => {
  if (n % 17 === 3) return 'not JSON';
  if (n % 23 === 5) return ' ';
  return JSON.stringify({ content: n % 9 === 0 ? 'again and again' : `line ${n}` });
});
const FILE = Buffer.from(`${LINES.join('\n')}\n`);

type Death = { readonly afterSaves: number; readonly everyNth: number };

/**
 * Imports the file in several runs, all but the last one killed. A killed run loses its newest states, which had not
 * reached the disk.
 */
async function importWith(deaths: readonly Death[], faults: readonly Fault[]) {
  await using service = await ScriptedService.start();
  service.faults.push(...faults);
  let disk = start();
  for (const death of [...deaths, null]) {
    let saves = 0;
    const save = async (now: ImportState): Promise<void> => {
      if (death !== null && saves >= death.afterSaves) throw new Error('killed');
      if (death === null || saves % death.everyNth === 0) disk = structuredClone(now);
      saves++;
    };
    const error = await runOnce(service, FILE, { state: structuredClone(disk), chunkBytes: 100, save });
    expect([undefined, 'killed']).toContain(error?.message);
  }
  const { saved, replayed, ...others } = disk.counts;
  const failedLines = await readFile(failedPath, 'utf8');
  return { totals: { kept: saved + replayed, ...others }, failedLines, disk, stored: service.stored.size };
}

test('after any crashes and faults, the totals, failed lines and items are those of an undisturbed run', async () => {
  const { disk: undisturbed, ...expected } = await importWith([], []);
  expect(expected.totals).toEqual({ kept: 96, duplicates: 12, failed: 7, blank: 5 });
  expect(undisturbed).toMatchObject({ isFinished: true, lines: 120, nextNumber: 116 });
  const fault = fc.oneof(
    fc.record({ cutAt: fc.nat(40), savesMore: fc.nat(40) }),
    fc.record({ failAt: fc.nat(40), lineStatus: fc.constant(503) }),
    fc.record({ status: fc.constantFrom(502, 503) }),
  );
  const death = fc.record({ afterSaves: fc.nat(60), everyNth: fc.integer({ min: 1, max: 20 }) });
  await fc.assert(
    fc.asyncProperty(fc.array(death, { maxLength: 4 }), fc.array(fault, { maxLength: 4 }), async (deaths, faults) => {
      const { disk: _, ...result } = await importWith(deaths, faults);
      expect(result).toEqual(expected);
    }),
    { numRuns: 25 },
  );
});

async function importOnce(file: Buffer | string, form?: Form) {
  await using service = await ScriptedService.start();
  const state = start();
  const error = await runOnce(service, Buffer.from(file), { state, ...(form && { form }) });
  const contents = [...service.stored.values()].map(({ item }) => item.content);
  return { state, error, linesRead: service.linesRead, contents };
}

test('lines of text are contents without their line ends', async () => {
  const { contents } = await importOnce(' a "b" \r\n{"c":1}\nlast', { format: 'text' });
  expect(contents).toEqual([' a "b" ', '{"c":1}', 'last']);
});

test('lines that are blank or too long do not stop the import', async () => {
  const long = Buffer.from(`${'x'.repeat(MAX_MESSAGE_BYTES + 1)}\n`);
  const bad = [Buffer.from('\n'.repeat(3_000)), long];
  const { state, contents } = await importOnce(Buffer.concat([...bad, Buffer.from('a\n'), ...bad]), { format: 'text' });
  expect(contents).toEqual(['a']);
  const counts = { saved: 1, replayed: 0, duplicates: 0, failed: 2, blank: 6_000 };
  expect(state).toMatchObject({ lines: 6_003, nextNumber: 2, counts });
});

test('an import stops after a hundred failed lines, and says why', async () => {
  const bad = '{"contents":1}\n';
  const all = await importOnce(bad.repeat(5_000));
  expect(all).toMatchObject({ linesRead: 100, contents: [], state: { isFinished: false, counts: { failed: 100 } } });
  expect(all.error).toBeInstanceOf(NothingSaved);
  expect(all.error?.message).toMatch(/None of the first 100 lines.* Line 1: no content/);
  const most = await importOnce(`${bad.repeat(99)}{"content":1}\n${bad.repeat(5_000)}`);
  expect(most).toMatchObject({ contents: [1], state: { isFinished: true, counts: { saved: 1, failed: 5_099 } } });
});

const exported = (source: string, content: string): string =>
  `{"id":"1-0-1","content":"${content}","source":"${source}","dedupKey":"7","createdAt":""}\n`;

test('a line fails if the item with its key has another content', async () => {
  const posted = '{"content":"c","dedupKey":"7"}\n';
  const file = exported('shop', 'a') + exported('shop', 'a') + exported('bank', 'b') + posted;
  const { state, contents } = await importOnce(file);
  expect(state.counts).toMatchObject({ saved: 1, duplicates: 1, failed: 2 });
  expect(contents).toEqual(['a']);
  expect(await readFile(failedPath, 'utf8')).toContain('"line":3,"code":"dedup-key-taken"');
});

test('invalid lines take no more memory than valid ones', async () => {
  const taken = { lines: 0 };
  const chunks = async function* (): AsyncGenerator<Uint8Array> {
    for (; taken.lines < 100; taken.lines++) yield Buffer.from(`${'x'.repeat(409_601)}\n`);
  };
  const ahead = new ReadAhead(importLines(chunks(), ITEMS), { maxLines: 2_000, maxBytes: 1_000_000 });
  // Until it stops reading.
  for (let before = -1; before < taken.lines || before === 0;) {
    before = taken.lines;
    await setImmediate();
  }
  expect(await ahead.take()).toHaveLength(2);
  ahead.stop();
});

test('a state is read as it was written, and other files are rejected', async () => {
  const path = join(dir, 'state.json');
  expect(await readState(path)).toBe(null);
  await writeState(path, start());
  expect(await readState(path)).toEqual(start());
  for (const text of ['', '{}', 'null', '{"version":1}', '{"version":2,"lines":-1.5}']) {
    await writeFile(path, text);
    await expect(readState(path)).rejects.toThrow('is not the state of an import');
  }
});

test.each(['replayed', 'duplicates'] as const)(
  'an import that continues with only %s is not given up for a hundred failed lines',
  async (kind) => {
    await using service = await ScriptedService.start();
    const state = start();
    state.counts[kind] = 1;
    await runOnce(service, Buffer.from('{}\n'.repeat(101)), { state });
    expect(state).toMatchObject({ isFinished: true, counts: { failed: 101 } });
  },
);

test('an import continues only with the same file, service and form', () => {
  const file = { sizeBytes: 10, modifiedMs: 1, headSha256: 'a' };
  const state = { ...start(), file };
  expect(obstacle(state, { ...state })).toBeNull();
  expect(obstacle(state, { ...state, url: 'http://other' })).toBe('it used the service at http://items');
  expect(obstacle(state, { ...state, form: 'text' })).toBe('it read the file as items');
  for (const change of [{ sizeBytes: 11 }, { modifiedMs: 2 }, { headSha256: 'b' }])
    expect(obstacle(state, { ...state, file: { ...file, ...change } })).toBe('the file has changed since');
});

test('the progress shows position, speed and remaining time', () => {
  const counts = { saved: 1_234_567, replayed: 0, duplicates: 12, failed: 1, blank: 0 };
  const position = { bytes: 500_000_000, sizeBytes: 2_000_000_000 };
  const samples = [
    { atMs: 0, lines: 0, bytes: 400_000_000 },
    { atMs: 5_000, lines: 250_000, bytes: 500_000_000 },
  ];
  const text = '25% of 2.0 GB  1:15 left  50,000/s  saved 1,234,567  duplicates 12  failed 1';
  expect(progressLine({ counts }, position, samples)).toBe(`[#####---------------] ${text}`);
  expect(progressLine({ counts }, position, samples, 90)).toBe(`[##---------] ${text}`);
  expect(progressLine({ counts }, position, samples, 79)).toBe(text);
  expect(progressLine({ counts }, { ...position, sizeBytes: null }, [])).toMatch(/^500\.0 MB {2}0\/s/);
  expect(progressLine({ counts }, { bytes: 0, sizeBytes: 0 }, [samples[0]!])).not.toMatch(/NaN|Infinity|left/);
  expect(countsText({ ...counts, replayed: 3 })).toContain('replayed 3');
});

test('the ids for an undo include those that a killed run had saved', async () => {
  await using service = await ScriptedService.start();
  const file = Buffer.from('{"content":1}\n{"content":2}\n');
  await runOnce(service, file, {});
  const savedIds = await AppendedFile.open(join(dir, 'ids'), 0);
  await runOnce(service, file, { savedIds });
  await savedIds.close();
  expect((await readFile(savedIds.path, 'utf8')).trim().split('\n')).toHaveLength(2);
});

test('a state in another format is refused, with the way out', async () => {
  const path = join(dir, 'other-format.json');
  await writeFile(path, JSON.stringify({ ...start(), version: 1, form: undefined, mode: 'items' }));
  await expect(readState(path)).rejects.toThrow('is from another version. --restart replaces it');
});

test('a state never counts a failed line or an id that is not in its file yet', async () => {
  await using service = await ScriptedService.start();
  const savedIds = await AppendedFile.open(join(dir, 'counted-ids'), 0);
  const states: ImportState[] = [];
  await runOnce(service, Buffer.from('{}\n{"content":1}\n'), {
    savedIds,
    save: async (now) => void states.push(structuredClone(now)),
  });
  await savedIds.close();
  expect(states.slice(0, 2)).toMatchObject([
    { lines: 1, failedBytes: (await readFile(failedPath)).length, savedIdsBytes: 0 },
    { lines: 2, savedIdsBytes: (await readFile(savedIds.path)).length },
  ]);
});

test('a file that is continued loses what a killed run has written after its last state', async () => {
  const path = join(dir, 'continued');
  await writeFile(path, 'counted\nnot counted\n');
  const file = await AppendedFile.open(path, 'counted\n'.length);
  await file.add('ä');
  const bytes = await file.flush();
  await file.close();
  expect([await readFile(path, 'utf8'), bytes]).toEqual(['counted\nä\n', 11]);
});

test('lines go to their file once they fill a megabyte, and only once', async () => {
  const file = await AppendedFile.open(join(dir, 'large'), 0);
  await file.add('x'.repeat(1_048_576));
  const early = (await readFile(file.path)).length;
  await file.add('y');
  const bytes = await file.flush();
  await file.close();
  expect([early, bytes]).toEqual([1_048_577, 1_048_579]);
});

/** The methods that all open files share. */
async function fileHandles(): Promise<FileHandle> {
  await using handle = await open(dir);
  return Object.getPrototypeOf(handle) as FileHandle;
}

test('lines are on the disk before their length is reported, so that a state survives a power cut', async () => {
  const file = await AppendedFile.open(join(dir, 'synced'), 0);
  let onDisk = '';
  using sync = vi.spyOn(await fileHandles(), 'sync');
  sync.mockImplementation(async () => {
    const written = readFileSync(file.path, 'utf8');
    await setImmediate();
    onDisk = written;
  });
  await file.add('one');
  const reported = [await file.flush(), onDisk];
  await file.close();
  expect(reported).toEqual([4, 'one\n']);
});

test('lines are written completely if the disk takes only a part at a time', async () => {
  const file = await AppendedFile.open(join(dir, 'in-parts'), 0);
  type Writer = { write(this: FileHandle, bytes: Buffer, at: number, length: number, to: number): Promise<unknown> };
  const handles: Writer = await fileHandles();
  using write = vi.spyOn(handles, 'write');
  write.mockImplementation(async function (this: FileHandle, bytes, at, length, to) {
    return { bytesWritten: writeSync(this.fd, bytes, at, Math.min(length, 3), to) };
  });
  await file.add('first');
  await file.flush();
  await file.add('and the second');
  const bytes = await file.flush();
  await file.close();
  expect([await readFile(file.path, 'utf8'), bytes]).toEqual(['first\nand the second\n', 21]);
});

test('a line that the service rejects has the place of its mistake, in the file and as the reason', async () => {
  const failed = await FailedLines.open(failedPath, 0);
  const errors = [{ pointer: '/dedupKey', detail: 'is too long' }];
  await failed.add({ line: 7, bytes: Buffer.from('{}'), failure: null }, { code: 'invalid', detail: 'wrong', errors });
  await failed.flush();
  await failed.close();
  expect(failed.firstReason).toBe('Line 7: /dedupKey is too long.');
  expect(JSON.parse(await readFile(failedPath, 'utf8'))).toMatchObject({ errors });
});

test.each([
  ['a line now and then in a log', {}, false, /^(.*saved 0.*\n){2}again\n$/],
  ['a bar that fits a terminal', { isTTY: true, columns: 21 }, false, /^(\r\W\[2K.{20}){50}\r\W\[2Kagain\n\r\W\[2K$/],
  ['nothing if it is quiet', {}, true, /^$/],
])('the progress is %s, until the import ends', (_name, kind, isQuiet, expected) => {
  useFakeTime();
  let written = '';
  const stream = { ...kind, write: (text: string) => (written += text) };
  const progress = new ImportProgress(start(), { bytes: 1, sizeBytes: 2 }, stream, isQuiet);
  vi.advanceTimersByTime(10_000);
  progress.note('again');
  progress[Symbol.dispose]();
  vi.advanceTimersByTime(10_000);
  expect(written).toMatch(expected);
});

test('the speed is that of this run, from the first line of progress on', () => {
  useFakeTime();
  const [state, position] = [
    { ...start(), lines: 9_000 },
    { bytes: 500, sizeBytes: 900 },
  ];
  const written: string[] = [];
  using _ = new ImportProgress(state, position, { write: (text: string) => written.push(text) }, false);
  state.lines += 50;
  position.bytes += 100;
  vi.advanceTimersByTime(5_000);
  expect(written).toEqual([expect.stringContaining(' 66% of 900 B  0:15 left  10/s ')]);
});

test('a terminal shows an import as stalled after five seconds without progress', () => {
  useFakeTime();
  const [state, position] = [start(), { bytes: 0, sizeBytes: 900 }];
  let shown = '';
  using _ = new ImportProgress(state, position, { isTTY: true, write: (text: string) => (shown = text) }, false);
  state.lines += 48;
  position.bytes += 100;
  vi.advanceTimersByTime(4_800);
  expect(shown).toContain(' left  10/s ');
  vi.advanceTimersByTime(200);
  expect(shown).toContain(' stalled  0/s ');
});

test('the remaining time has hours if it needs them', () => {
  const samples = [0, 1].map((n) => ({ atMs: 1_000 * n, lines: n, bytes: n }));
  expect(progressLine(start(), { bytes: 1, sizeBytes: 3_726 }, samples)).toContain(' 1:02:05 left');
});
