// Tests the start and the shutdown of a process. Small programs stand in for the service.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { nodeWarning } from '../../../src/lib/node-version.ts';
import { ServiceProcess } from '../../support/service-process.ts';

const ROOT = new URL('../../../', import.meta.url);
const GRACE_MS = 15_000;

/** In the process, only `pass` moves the time of a shutdown. */
const CLOCK = `
  import timers from 'node:timers/promises';
  const sleepers = [];
  timers.setTimeout = (ms, value) => new Promise((resolve) => sleepers.push([ms, () => resolve(value)]));
  globalThis.pass = async (passedMs) => {
    for (const [ms, wake] of sleepers) if (ms <= passedMs) wake();
    await timers.setImmediate();
  };`;

/** Runs a program with this function for its start, until it ends. */
async function run(start: string, LOG_LEVEL = 'info') {
  const code = `
    import { runAsProcess } from '${new URL('src/app/entry.ts', ROOT).href}';
    setInterval(() => {}, 60_000);
    await runAsProcess(() => (${JSON.stringify({ LOG_LEVEL, SHUTDOWN_GRACE_MS: GRACE_MS })}), ${start});`;
  const program = new ServiceProcess({}, CLOCK, ['--input-type=module', '--eval', code]);
  const { code: exitCode } = await program.ended();
  // The Node of the tests can be an old one.
  const lines = program.lines.filter(({ msg }) => msg !== nodeWarning(Date.now()));
  return { exitCode, lines, stderr: program.stderr, messages: lines.map(({ msg }) => msg) };
}

const TERMINATE = "process.kill(process.pid, 'SIGTERM')";
/** A program to which this happens once it runs, and which closes like that. */
const program = (happens: string, close: string): string =>
  `async (_config, _version, logger) => {
    setImmediate(() => { ${happens} });
    return { url: 'here', async close() { ${close} } };
  }`;

test('a shutdown may take a little longer than its grace time', async () => {
  const { exitCode, lines } = await run(program(TERMINATE, `await pass(${GRACE_MS + 3_999})`));
  const { version } = JSON.parse(readFileSync(new URL('package.json', ROOT), 'utf8')) as { version: string };
  expect([exitCode, lines]).toMatchObject([
    0,
    [
      { msg: 'listening', url: 'here', version },
      { msg: 'shutting down', signal: 'SIGTERM' },
    ],
  ]);
});

test('a shutdown that hangs ends with code 1, which is logged also at the highest level', async () => {
  const { exitCode, messages } = await run(program(TERMINATE, `await pass(${GRACE_MS + 4_000})`), 'fatal');
  expect([exitCode, messages]).toEqual([1, ['shutdown took too long']]);
});

test('an error during a shutdown ends it with code 1, and is logged', async () => {
  const close = "await new Promise(() => setImmediate(() => { throw new Error('boom') }))";
  const { exitCode, lines } = await run(program(TERMINATE, close));
  expect([exitCode, lines.at(-1)]).toMatchObject([1, { level: 'fatal', err: { message: 'boom' } }]);
});

test('after an unhandled error, there is no shutdown that would serve further requests', async () => {
  const { exitCode, messages } = await run(program("throw new Error('boom')", "logger.info('draining')"));
  expect([exitCode, messages]).toEqual([1, ['listening', 'unhandled error']]);
});

test('a signal during the start ends the process with code 0', async () => {
  const { exitCode, messages } = await run(`() => new Promise(() => ${TERMINATE})`);
  expect([exitCode, messages]).toEqual([0, ['shutting down']]);
});

test('a bug during the start is printed with its stack', async () => {
  const { exitCode, stderr } = await run("async () => { throw new TypeError('boom') }");
  expect([exitCode, stderr]).toEqual([1, expect.stringMatching(/^item-integration: TypeError: boom\n +at /)]);
});
