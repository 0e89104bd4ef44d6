// The options of `items import` and `items undo`, and the files that they leave for the next call.
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { beforeEach, describe, expect, test, vi } from 'vitest';
import { contents } from '../../support/import-reading.ts';
import { itemsInProcess, startInProcess } from '../../support/items-in-process.ts';
import { ScriptedService } from '../../support/scripted-service.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { workbook } from '../../support/workbook.ts';

let dir = '';
let service: ScriptedService;
beforeEach(async () => {
  dir = temporaryFolder('import-command');
  service = await ScriptedService.start();
});

const run = (...args: string[]) => itemsInProcess(service.url, ...args);
const totalsOf = async (...args: string[]): Promise<unknown> =>
  JSON.parse((await run('import', ...args, '--json')).stdout);
const saying = (text: string): unknown => expect.stringContaining(text);

function fileOf(bytes: string | Buffer, name = 'orders'): string {
  writeFileSync(join(dir, name), bytes);
  return join(dir, name);
}

const BOOK = workbook([
  {
    name: 'First',
    rows: [
      ['a', 'b'],
      ['x', { value: 0.5, format: 9 }],
    ],
  },
  {
    name: 'Second',
    rows: [
      ['c', 'd'],
      ['y', 'z'],
    ],
  },
]);

test.each<[string, string | Buffer, unknown]>([
  ['orders --encoding windows-1252', Buffer.from('Zoë\n', 'latin1'), 'Zoë'],
  ['orders --items /orders', '{"orders":[{"id":1}]}', { id: 1 }],
  ['orders --format text', '{"id":1}', '{"id":1}'],
  ['orders --raw-lines', '{"id":1}', '{"id":1}'],
  ['orders --sheet Second', BOOK, { c: 'y', d: 'z' }],
  ['orders --as-shown', BOOK, { a: 'x', b: '50%' }],
  ['orders --separator ^ --quotes none --header 2 --footer 1', 'x^y\na^b\n1^"\n2^3\n', { a: '1', b: '"' }],
  ['orders --separator tab --header none --all-rows', 'Total\t1,5\n', { 'column 1': 'Total', 'column 2': '1,5' }],
  ['orders --header none --footer 1', BOOK, { 'column 1': 'a', 'column 2': 'b' }],
  ['orders.TSV', 'name\nAnn\n', { name: 'Ann' }],
  ['orders.csv.gz', gzipSync('name\nAnn\n'), { name: 'Ann' }],
])('"import %s" reads the file as it is told', async (line, bytes, content) => {
  const [name, ...options] = line.split(' ');
  const { code, stdout } = await run('import', fileOf(bytes, name), ...options, '--dry-run');
  expect([code, stdout]).toEqual([0, `${contents(content).join()}\n`]);
});

test.each([
  ['orders', '', 'is empty'],
  ['orders.json', 'Too many requests\n', 'name of a JSON file'],
  ['orders.jsonl', 'Too many requests\n', 'name of a JSON file'],
  ['orders.ndjson', 'Too many requests\n', 'name of a JSON file'],
  ['orders --format xml', '{"id":1}', '--format must be'],
  ['orders --dedup-key id', '{"id":1}', '--dedup-key must be a JSON pointer'],
  ['orders --items orders', '{"orders":[1]}', '--items must be a JSON pointer'],
  ['orders --dedup-key /id', 'one\ntwo\n', 'no --dedup-key'],
  ['orders --sheet First', 'a,b\n1,2\n', 'for Excel workbooks'],
  ['orders --as-shown', 'a,b\n1,2\n', 'for Excel workbooks'],
  ['orders --type push', '{"id":1}', 'need --source'],
  ['orders --source shop', '{"id":"1-0-0","space":null,"content":1}', 'keep their sources'],
  ['orders --keep-equal-rows --source shop', '{"id":1}', 'which have keys'],
  ['orders --keep-equal-rows', '{"content":1}', 'which have keys'],
])('"import %s" of %j sends nothing', async (line, text, message) => {
  const [name, ...options] = line.split(' ');
  expect(await run('import', fileOf(text, name), ...options)).toMatchObject({ code: 2, stderr: saying(message) });
  expect(service.requests).toEqual([]);
});

test('the notes about a workbook are shown', async () => {
  expect((await run('import', fileOf(BOOK), '--dry-run')).stderr).toContain('0.5 for "50%"');
});

test('--dry-run names every equal row, and counts the items', async () => {
  const { stdout, stderr } = await run('import', fileOf('a\n\n'.repeat(20)), '--dry-run', '--json');
  expect(stderr).toContain('Line 39 equals line 1.');
  expect(stdout.split('\n').slice(3)).toEqual(['{"dryRun":true,"items":20,"failed":0}', '']);
});

test('--dry-run shows the first three items and the first five failures', async () => {
  const text = Array.from({ length: 7 }, (_, n) => `{"id":${n}}\n{"id":\n`).join('');
  const { code, stdout, stderr } = await run('import', fileOf(text), '--dry-run');
  expect([code, stdout]).toEqual([1, `${contents({ id: 0 }, { id: 1 }, { id: 2 }).join('\n')}\n`]);
  expect(stderr.match(/^Line \d+/gm)).toEqual(['Line 2', 'Line 4', 'Line 6', 'Line 8', 'Line 10']);
});

test('standard input may be empty, and has no state', async () => {
  using _ = vi.spyOn(process, 'stdin', 'get').mockReturnValue(Readable.from([]) as typeof process.stdin);
  const fromPipe = ['import', '-', '--failed', join(dir, 'failed')];
  expect((await run(...fromPipe)).code).toBe(0);
  expect(await run(...fromPipe, '--state', join(dir, 'state'))).toMatchObject({
    code: 2,
    stderr: saying('no --state'),
  });
});

function importPipe(text: string, ...options: string[]) {
  const input = Readable.from([Buffer.from(text)]);
  const stdin = vi.spyOn(process, 'stdin', 'get').mockReturnValue(input as typeof process.stdin);
  return run('import', '-', '--failed', join(dir, 'failed'), ...options).finally(() => stdin.mockRestore());
}

const dryRun = (text: string, ...options: string[]) => run('import', fileOf(text), '--dry-run', ...options);

describe('a table', () => {
  /** More than the beginning that shows the shape. */
  const ROWS = `order,net,gross\n${'A-1,10.00,11.90\n'.repeat(6_000)}`;

  test.each([
    ['order,gross,net\nA-2,35.70,30.00\n', 'Row 6002 (order, gross, net) looks like another header'],
    ['A-2,5" pipe,1\n', 'Row 6002 has a quote'],
  ])('that ends with %j is refused before anything is sent', async (end, message) => {
    const refusal = { code: 2, stderr: saying(message) };
    expect(await run('import', fileOf(gzipSync(ROWS + end)))).toMatchObject(refusal);
    expect(await importPipe(ROWS + end)).toMatchObject(refusal);
    expect(service.requests).toEqual([]);
  });

  test('from standard input is saved, and leaves no temporary file', async () => {
    vi.stubEnv('TMPDIR', dir);
    const { stdout } = await importPipe('Orders\na,b\n1,2\n3,4\n\n', '--json').finally(() => vi.unstubAllEnvs());
    expect(JSON.parse(stdout)).toMatchObject({ lines: 5, saved: 2, blank: 3 });
    expect(readdirSync(dir)).toEqual([]);
  });

  test('with ids that pandas has given a decimal point needs --key-as', async () => {
    const text = 'id,total\n4711.0,10\n';
    const keyed = (...options: string[]) => dryRun(text, '--dedup-key', '/id', ...options);
    expect(await keyed()).toMatchObject({ code: 2, stderr: saying('--key-as number') });
    expect((await keyed('--key-as', 'number')).stdout).toBe(
      '{"content":{"id":"4711.0","total":"10"},"dedupKey":"4711"}\n',
    );
    expect((await keyed('--key-as', 'text')).stdout).toContain('"dedupKey":"4711.0"');
    expect((await dryRun(`${text}1.5,3\n`, '--dedup-key', '/id')).code).toBe(0);
  });

  test('with ids that a spreadsheet has rounded gets a warning, and they are no deduplication keys', async () => {
    const text = 'id,status\n9.400111899223E+021,delivered\n';
    expect(await dryRun(text)).toMatchObject({ code: 0, stderr: saying('Row 2 has 9.400111899223E+021') });
    expect(await dryRun(text, '--dedup-key', '/id')).toMatchObject({ code: 1, stdout: '' });
    expect((await dryRun(text, '--dedup-key', '/id', '--key-as', 'text')).code).toBe(0);
  });

  test.each([
    '--header 0',
    '--header 9',
    '--footer 1001',
    '--separator x',
    '--quotes single',
    '--all-rows --format text',
  ])('is not read with %s', async (line) => expect((await dryRun('a,b\n1,2\n', ...line.split(' '))).code).toBe(2));
});

test('a second import of standard input is not taken for a repetition of the first', async () => {
  await importPipe('a\n');
  expect(JSON.parse((await importPipe('a\n', '--json')).stdout)).toMatchObject({
    bytes: 2,
    replayed: 0,
    duplicates: 1,
  });
});

test('an import of standard input that is stopped does not promise to continue', async () => {
  service.faults.push({ endAt: 1 }, { status: 403 });
  const { stderr } = await importPipe('a\nb\n');
  expect(stderr).toContain('Stopped after line 1: saved 1');
  expect(stderr).not.toContain('The same command continues');
});

test('--dry-run sends nothing of standard input either', async () => {
  const input = Readable.from([Buffer.from('a\n')]);
  using _ = vi.spyOn(process, 'stdin', 'get').mockReturnValue(input as typeof process.stdin);
  expect((await run('import', '-', '--dry-run')).stdout).toBe('{"content":"a"}\n');
  // Only a made-up item asks for the subscriptions. It has a UUID.
  expect(service.requests).toMatchObject([{ line: saying('dryRun=true'), headers: { 'content-length': '51' } }]);
});

test('the lines of a pipe are saved while it is still open', async () => {
  const input = new PassThrough();
  using _ = vi.spyOn(process, 'stdin', 'get').mockReturnValue(input as unknown as typeof process.stdin);
  input.write('{"id":1}\n');
  const ended = run('import', '-', '--failed', join(dir, 'failed'));
  try {
    await expect.poll(() => service.stored.size).toBe(1);
  } finally {
    input.end('{"id":\n');
    await ended;
  }
  expect(readFileSync(join(dir, 'failed'), 'utf8')).toContain('"line":2');
});

test('--json has the totals of an import, and the seconds that it took', async () => {
  let nowMs = 7_000;
  using _ = vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  const save = service.save.bind(service);
  service.save = (line, token) => {
    nowMs += 617.2;
    return save(line, token);
  };
  const counts = { saved: 1, replayed: 0, duplicates: 1, failed: 0, blank: 1 };
  expect(await totalsOf(fileOf('a\n\na\n'))).toEqual({
    finished: true,
    format: 'text',
    lines: 3,
    bytes: 5,
    ...counts,
    seconds: 1.234,
    failedFile: null,
  });
});

test('an import that is killed before its first result knows its own items the next time', async () => {
  const path = fileOf('a\n');
  const statePath = `${path}.items-import.json`;
  service.faults.push({ cutAt: 0 }, { hangs: true });
  const stop = new AbortController();
  const { ended } = startInProcess(service.url, ['import', path], stop.signal);
  let leftByKill: Buffer;
  try {
    await expect.poll(() => service.requests.length).toBeGreaterThan(1);
    leftByKill = readFileSync(statePath);
  } finally {
    stop.abort();
    await ended;
  }
  writeFileSync(statePath, leftByKill);
  expect(await totalsOf(path)).toMatchObject({ saved: 0, replayed: 1, duplicates: 0 });
});

test('an import of a file that grows meanwhile does not promise to continue', async () => {
  // More than is read before the first request.
  const path = fileOf(`${'a'.repeat(99)}\n`.repeat(3_000));
  const save = service.save.bind(service);
  service.save = (line, token) => {
    if (service.stored.size === 0) appendFileSync(path, 'b\n');
    return save(line, token);
  };
  const { code, stderr } = await run('import', path);
  expect([code, stderr]).toEqual([2, saying('The file was changed while it was imported')]);
  expect(stderr).not.toMatch(/Done|The same command continues/);
});

test('what is no file is not imported as an empty one', async () => {
  mkdirSync(join(dir, 'folder'));
  expect(await run('import', join(dir, 'folder'))).toMatchObject({ code: 2, stderr: saying('is not a file') });
});

test('a row whose first content has expired is listed as unknown, not as the same', async () => {
  const path = fileOf('{"content":"expired","dedupKey":"k"}\n{"content":"new","dedupKey":"k"}\n');
  const { code, stderr } = await run('import', path);
  expect([code, stderr]).toEqual([0, saying('saved 1  duplicates 0  uncompared 1  failed 0')]);
  expect(JSON.parse(readFileSync(`${path}.failed.ndjson`, 'utf8'))).toMatchObject({ line: 2, code: 'content-expired' });
});

test('--source saves into that source, where an event with other details is listed, but is no failure', async () => {
  const path = fileOf('{"id":1,"attempt":1}\n{"id":1,"attempt":2}\n');
  const { code, stderr } = await run('import', path, '--source', 'shop', '--dedup-key', '/id');
  expect([code, stderr]).toEqual([0, saying('saved 1  duplicates 0  differing 1  failed 0\nThe source had missed 1.')]);
  expect(JSON.parse(readFileSync(`${path}.failed.ndjson`, 'utf8'))).toMatchObject({ line: 2, code: 'dedup-key-taken' });
  expect(service.requests[0]?.line).toBe('POST /v1/items/batch/import?first=1&source=shop');
});

test('only an import that has added events to a source says that it had missed some', async () => {
  const path = fileOf('{"id":1}\n');
  for (const options of [[], ['--source', 'shop']])
    expect((await run('import', path, ...options)).stderr).toMatch(/Done after line 1: .*\n$/);
});

test('--state and --failed name the files of an import, and undo finds them', async () => {
  const [path, state, failed] = [fileOf('{"id":1}\n{"id":\n'), join(dir, 'own.json'), join(dir, 'rest')];
  const { stderr } = await run('import', path, '--state', state, '--failed', failed);
  expect(stderr).toContain(`Failed lines and reasons: ${failed}\nLine 2: the line is not valid JSON.`);
  expect(readdirSync(dir).toSorted()).toEqual(['orders', 'own.ids', 'own.json', 'rest']);
  await run('undo', path, '--state', state, '--yes');
  expect([service.stored.size, readdirSync(dir).toSorted()]).toEqual([0, ['orders', 'rest']]);
});

test('the failed lines of an earlier import are gone when the corrected file is imported', async () => {
  await run('import', fileOf('{"id":1}\n{"id":\n'));
  const path = fileOf('{"id":1}\n{"id":2}\n');
  expect(await totalsOf(path)).toMatchObject({ saved: 1, failedFile: null });
  expect(existsSync(`${path}.failed.ndjson`)).toBe(false);
});

test('after an import that could save nothing, the next one can have other options', async () => {
  const path = fileOf('{"id":1}\n'.repeat(101));
  const { stderr } = await run('import', path, '--dedup-key', '/ID');
  expect(stderr).toContain('None of the first 100 lines');
  expect(stderr).not.toContain('The same command continues');
  expect((await run('import', path, '--dedup-key', '/id')).code).toBe(0);
});

test('an import that could save nothing leaves the earlier ones to be undone', async () => {
  await run('import', fileOf('{"id":1}\n'));
  const path = fileOf('{"id":2}\n'.repeat(101));
  expect((await run('import', path, '--dedup-key', '/ID')).stderr).toContain('None of the first 100 lines');
  expect((await run('import', fileOf('{"id":3}\n'), '--dedup-key', '/id')).code).toBe(0);
  expect([(await run('undo', path, '--yes')).stderr, service.stored.size]).toEqual(['2 items erased.\n', 0]);
});

test.each([2, 7])('a narrow table is found after %i empty columns', async (count) => {
  const rows = [['Orders'], ['id', 'name'], ['1', 'Ann']].map((cells) => [...Array(count).fill(null), ...cells]);
  const { code, stdout } = await run('import', fileOf(workbook([{ name: 'First', rows }])), '--dry-run');
  expect([code, stdout]).toEqual([0, `${contents({ id: '1', name: 'Ann' }).join()}\n`]);
});

test('--restart replaces a state that cannot be read, and nothing else does', async () => {
  const path = fileOf('a\n');
  writeFileSync(`${path}.items-import.json`, '{');
  expect([(await run('import', path)).code, (await run('import', path, '--restart')).code]).toEqual([1, 0]);
});

test('undo does not take the ids of one service for those of another', async () => {
  const path = fileOf('a\n');
  await run('import', path);
  service = await ScriptedService.start();
  await run('post', 'of somebody else');
  await run('import', path);
  await run('undo', path, '--yes');
  expect([...service.stored.keys()]).toEqual(['"of somebody else"']);
});

test('undo erases nothing while an import of the file runs', async () => {
  const path = fileOf('a\n');
  await run('import', path);
  writeFileSync(`${path}.items-import.json.lock`, `${process.pid}\n`);
  expect([(await run('undo', path, '--yes')).code, service.stored.size]).toEqual([2, 1]);
});

test('an empty lock, as a killed import can leave it, is taken over', async () => {
  const path = fileOf('a\n');
  writeFileSync(`${path}.items-import.json.lock`, '');
  expect((await run('import', path)).code).toBe(0);
});

test("the lock of another user's process is respected", async () => {
  const path = fileOf('a\n');
  writeFileSync(`${path}.items-import.json.lock`, `${process.pid}\n`);
  using _ = vi.spyOn(process, 'kill').mockImplementation(() => {
    throw Object.assign(new Error('not permitted'), { code: 'EPERM' });
  });
  expect(await run('import', path)).toMatchObject({ code: 2, stderr: saying('imports this file') });
});

test('a state in a folder that does not exist is an error', async () => {
  const ended = await run('import', fileOf('a\n'), '--state', join(dir, 'missing', 'state.json'));
  expect(ended).toMatchObject({ code: 1, stderr: saying('ENOENT') });
});

test('an import says why it pauses', async () => {
  service.faults.push({ status: 503 });
  expect((await run('import', fileOf('a\n'))).stderr).toContain('as the script says; continuing after line 0 in');
});

test('undo of an import that found only duplicates erases nothing', async () => {
  await run('post', 'a');
  const path = fileOf('a\n');
  await run('import', path);
  expect([(await run('undo', path, '--yes')).stderr, service.stored.size]).toEqual(['0 items erased.\n', 1]);
});

test('an undo that has failed can be repeated', async () => {
  const path = fileOf('a\n');
  await run('import', path);
  service.faults.push({ status: 403 });
  expect([(await run('undo', path, '--yes')).code, (await run('undo', path, '--yes')).code]).toEqual([5, 0]);
  expect(service.stored.size).toBe(0);
});

describe('an import that was stopped', () => {
  const ORDERS = '{"id":1}\n{"id":2}\n{"id":3}\n';

  /** Stops it before the result of the third line that is sent. */
  async function stopped(text = ORDERS, ...options: string[]): Promise<string> {
    const path = fileOf(text);
    utimesSync(path, 1, 1);
    service.faults.push({ endAt: 2 }, { status: 403 });
    expect((await run('import', path, ...options)).stderr).toContain('The same command continues');
    return path;
  }

  test('keeps its failed lines and its ids for an undo', async () => {
    const path = await stopped(`{"id":\n${ORDERS}{"id":\n`);
    expect(await totalsOf(path)).toMatchObject({ saved: 3, duplicates: 0, failed: 2 });
    expect(readFileSync(`${path}.failed.ndjson`, 'utf8').match(/"line":\d/g)).toEqual(['"line":1', '"line":5']);
    expect((await run('undo', path, '--yes')).stderr).toBe('3 items erased.\n');
  });

  test('says where it continues, unless it is quiet', async () => {
    expect((await run('import', await stopped())).stderr).toContain('Continuing after line 2.');
    expect(await run('import', await stopped(), '--quiet')).toMatchObject({ code: 0, stderr: '' });
  });

  test('begins at the first line with --restart', async () => {
    expect(await totalsOf(await stopped(), '--restart')).toMatchObject({ saved: 1, replayed: 0, duplicates: 2 });
  });

  test.each([['--source', 'shop'], ['--dedup-key', '/id'], ['--keep-equal-rows']])(
    'does not continue without its option %s',
    async (...option) => {
      expect(await run('import', await stopped(ORDERS, ...option))).toMatchObject({
        code: 2,
        stderr: saying('cannot continue: it read the file as'),
      });
    },
  );

  test('does not continue with another file of the same size and time', async () => {
    const path = await stopped();
    writeFileSync(path, ORDERS.replace('1', '7'));
    utimesSync(path, 1, 1);
    expect(await run('import', path)).toMatchObject({ code: 2, stderr: saying('the file has changed') });
  });

  test('continues with a key that may not read, but not while it is unknown whether its items are there', async () => {
    const path = await stopped();
    service.faults.push({ status: 503, headers: { 'retry-after': '86400' } }, { status: 403 });
    expect([(await run('import', path)).code, (await run('import', path)).code]).toEqual([3, 0]);
  });

  test.each([
    ['saved, although a duplicate came later', [2]],
    ['found, if it has saved none', [1, 2]],
  ])('does not continue if the service has lost the last item that it has %s', async (_name, known) => {
    for (const id of known) service.save(`{"content":{"id":${id}}}`, 'earlier');
    const path = await stopped();
    service.stored.delete(`{"id":${known.length}}`);
    expect(await run('import', path)).toMatchObject({ code: 2, stderr: saying('no longer has the item') });
  });

  test('that has saved lines is not given up for a hundred failed ones', async () => {
    const path = await stopped(
      `{"content":1}\n{"content":2}\n${'{}\n'.repeat(100)}{"content":3}\n`,
      '--format',
      'items',
    );
    expect(await totalsOf(path, '--format', 'items')).toMatchObject({ finished: true, saved: 3, failed: 100 });
  });
});
