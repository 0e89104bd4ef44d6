// Changes of files are noticed at any time.
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ReadFile } from '../../../src/lib/json-file/json-file.ts';
import { createLogger } from '../../../src/lib/observability/logger.ts';
import { createMetrics } from '../../../src/lib/observability/metrics.ts';
import { openFile } from '../../../src/app/open-file.ts';
import { readSources } from '../../../src/features/sources/source-file.ts';
import { atEnd } from '../../support/ending.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { METRIC_LABELS } from '../../support/test-app.ts';

const metrics = createMetrics({ ...METRIC_LABELS, pendingSaves: () => 0 });
let dir: string;
let stop = () => {};
let seen: string[];
beforeEach(() => {
  dir = temporaryFolder('files');
  seen = [];
});
afterEach(() => stop());

/** Renamed, because the service could read a half-written file. */
function put(name: string, text: string): void {
  writeFileSync(join(dir, 'next'), text);
  renameSync(join(dir, 'next'), join(dir, name));
}
function open(load: (readFile: ReadFile) => string): void {
  const logger = createLogger('error', { write: (line) => seen.push((JSON.parse(line) as { reason: string }).reason) });
  stop = openFile('API_KEYS_FILE', load, (value) => seen.push(value), { metrics, logger }, 5);
}
const eventually = { interval: 10 };

test('a change right after the first read is noticed', async () => {
  put('keys', 'one');
  open((readFile) => {
    const text = readFile(join(dir, 'keys'));
    if (text === 'one') put('keys', 'none');
    return text;
  });
  await expect.poll(() => seen, eventually).toEqual(['one', 'none']);
});

test('a change of a referenced file is noticed, too', async () => {
  put('secret', 'a');
  put('sources', 'secret');
  open((readFile) => readFile(join(dir, readFile(join(dir, 'sources')))));
  put('secret', 'b');
  await expect.poll(() => seen, eventually).toEqual(['a', 'b']);
});

test('nothing is loaded again without a change, nor after the stop', async () => {
  const loaded: string[] = [];
  const watch = (name: string) => {
    put(name, name);
    const load = (readFile: ReadFile) => readFile(join(dir, name));
    return openFile('API_KEYS_FILE', load, (text) => loaded.push(text), { metrics, logger: createLogger('silent') }, 5);
  };
  atEnd(watch('unchanged'));
  watch('stopped')();
  put('stopped', 'changed');
  // The changes of a third file show that several polls have passed.
  put('clock', '0');
  open((readFile) => readFile(join(dir, 'clock')));
  for (const text of ['1', '2', '3']) {
    put('clock', text);
    await expect.poll(() => seen.at(-1), eventually).toBe(text);
  }
  expect(loaded).toEqual(['unchanged', 'stopped']);
});

test('the message about a missing file says which one, and what to do', () => {
  const path = join(dir, 'missing');
  expect(() => open((readFile) => readFile(path))).toThrow(`there is no file ${path}; create or restore it`);
});

test('a file that appears and cannot be read is reported', async () => {
  const path = join(dir, 'keys');
  open((readFile) => {
    try {
      return readFile(path);
    } catch (error) {
      if (existsSync(path)) throw error;
      return 'none';
    }
  });
  expect(seen).toEqual(['none']);
  mkdirSync(path);
  await expect.poll(() => seen, eventually).toEqual(['none', 'it cannot be read: EISDIR']);
});

test.each([
  ['a byte order mark', '\uFEFFsecret', 'utf8'],
  ['UTF-16', '\uFEFFsecret', 'utf16le'],
] as const)('a file with %s, as Windows tools write it, has the same text', (_name, text, encoding) => {
  writeFileSync(join(dir, 'keys'), text, encoding);
  open((readFile) => readFile(join(dir, 'keys')));
  expect(seen).toEqual(['secret']);
});

const record = (line: string) => {
  const { msg, reason } = JSON.parse(line) as { msg: string; reason?: string };
  seen.push(reason ?? msg);
};

test('mistakes and warnings have their file and line, also those of a changed file', async () => {
  const path = join(dir, 'sources.json');
  const source = '"form": { "verify": { "scheme": "basic", "secretFile": "form.secret" } },\n';
  put('form.secret', '\n"user:made-up-password"');
  put('sources.json', `{ "sources": {\n${source}${source}} }`);
  const reporting = { metrics, logger: createLogger('warn', { write: record }) };
  stop = openFile(
    'SOURCES_FILE',
    (readFile) => readSources(path, false, readFile),
    () => {},
    reporting,
    5,
  );
  put('sources.json', '{ "sources": {\n"form": {\n"dedupkey": "body:/id" } } }');
  await expect
    .poll(() => seen, eventually)
    .toEqual([
      `${path}:3: sources.form: is also in line 2, and only this later one counts; rename or remove one of them`,
      `${join(dir, 'form.secret')}:2: the quotes count as part of the secret; remove them (sources.form.verify.secretFile)`,
      `${path}:3: sources.form: has the unknown field "dedupkey"; did you mean "dedupKey"?`,
    ]);
});

test('quotes are named if they make the file invalid', () => {
  const path = join(dir, 'sources.json');
  put('hook.secret', '"whsec_MDEyMzQ1Njc4OWFiY2RlZg=="');
  put('sources.json', '{"sources":{"hook":{"verify":{"scheme":"standard-webhooks","secretFile":"hook.secret"}}}}');
  let log = '';
  const reporting = { metrics, logger: createLogger('warn', { write: (line) => (log += line) }) };
  const load = (readFile: ReadFile) => readSources(path, false, readFile);
  expect(() => openFile('SOURCES_FILE', load, () => {}, reporting)).toThrow('base64');
  expect(log).toContain('the quotes count as part of the secret');
});
