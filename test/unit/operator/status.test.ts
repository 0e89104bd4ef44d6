// What `status`, `doctor` and `backup --drill-every` conclude from a snapshot.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { runStep } from '../../../src/operator/steps.ts';

const NOW_MS = Date.parse('2027-03-01T03:17:00Z');
const ago = (days: number): string => new Date(NOW_MS - days * 86_400_000).toISOString();
const drilled = (days: number | null) => ({ backup: { at: ago(0), drillAt: days === null ? null : ago(days) } });
const HEALTHY = {
  ...drilled(1),
  at: NOW_MS,
  processes: [],
  instances: [{ state: 'ready', silentMs: 0 }],
  sets: [{ nodes: [] }],
  storage: { items: 1, usedBytes: 1, hasArchive: true },
  subscriptions: [],
  openProblems: [],
};

async function run(changes: object, step: string, ...options: string[]) {
  const events = `data: ${JSON.stringify({ ...HEALTHY, ...changes })}\n\n`.repeat(20);
  await using server = createServer((_request, response) =>
    response.writeHead(200, { connection: 'close', 'content-type': 'text/event-stream' }).end(events),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const lines: string[] = [];
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const code = await runStep([step, url, ...options], { env: {}, readFile: () => '', say: (line) => lines.push(line) });
  return { code, output: lines.join('\n') };
}

test('status does not say "no problem" if Redis could not be checked', async () => {
  expect(await run({}, 'status')).toEqual({ code: 0, output: expect.stringContaining('reports no problem') });
  expect(await run({ storage: null }, 'status')).toEqual({
    code: 1,
    output: expect.stringContaining('not be checked'),
  });
  expect((await run({ isReadingSources: true }, 'status')).output).not.toContain('no problem');
  // A managed Redis may refuse INFO.
  expect((await run({ storage: null, backup: null }, 'status')).code).toBe(0);
});

test('status names a limit, but that fails neither status nor doctor', async () => {
  const openProblems = [{ kind: 'at-limit', text: 'Add instances.' }];
  const output = expect.stringContaining('Limit: Add instances.');
  expect(await run({ openProblems }, 'status')).toEqual({ code: 0, output });
  expect(await run({ openProblems }, 'status', '--problems')).toEqual({ code: 0, output: '' });
  expect(await run({ openProblems, storage: null }, 'status')).toEqual({ code: 1, output });
  expect(await run({ openProblems: [...openProblems, { kind: 'backup' }] }, 'status')).toEqual({ code: 1, output });
});

test('events that only wait for a retry fail neither status nor doctor', async () => {
  const openProblems = [{ kind: 'items-failing', text: '2 events wait for a retry.' }];
  expect(await run({ openProblems }, 'status')).toEqual({ code: 0, output: expect.stringContaining('Note: 2 events') });
  expect(await run({ openProblems }, 'status', '--problems')).toEqual({ code: 0, output: '' });
});

test('status has a row for each role, with the number that should run', async () => {
  const processes = [
    { role: 'instance', running: 1, wanted: 2, missing: ['items-api-2'] },
    { role: 'push', running: 1, wanted: 1, missing: [] },
  ];
  expect((await run({ processes }, 'status')).output).toContain(
    'Instances     1 of 2 ready; missing: items-api-2\nPush workers  1 of 1 running\n',
  );
});

test.each([
  [drilled(null), /^No drill has proved a backup yet/],
  [drilled(32), /^No drill has proved a backup for 32 days/],
  [drilled(30), /^$/],
  [{ backup: { at: null, drillAt: null } }, /^$/],
  [{ ...drilled(null), storage: { hasArchive: false } }, /^$/],
  [{ ...drilled(null), sets: [{}, {}, {}] }, /^$/],
])('doctor asks for a drill that is possible and overdue: %j', async (changes, expected) => {
  expect((await run(changes, 'status', '--problems')).output).toMatch(expected);
});

test.each([
  [5.99, 0],
  [6.99, 1],
  [null, 1],
])('a weekly drill is due in the seventh night: %s days exit with %i', async (days, code) => {
  expect((await run(drilled(days), 'was-drilled', '7')).code).toBe(code);
});
