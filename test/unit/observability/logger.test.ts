// The logger: omitted fields, and when lines are written.
import { expect, test } from 'vitest';
import { createLogger, LineGatherer } from '../../../src/lib/observability/logger.ts';

const MARK = 'hunter2';

/** What is logged of these fields. */
function logged(fields: Record<string, unknown>): { text: string; line: Record<string, unknown> } {
  let text = '';
  createLogger('info', { write: (line) => (text += line) }).info(fields, 'said');
  return { text, line: JSON.parse(text) as Record<string, unknown> };
}

const hostile = (more: object, options?: ErrorOptions) => Object.assign(new TypeError('failed', options), more);

test.each<[string, Error]>([
  ['headers', hostile({ headers: { authorization: MARK }, req: { headers: { cookie: MARK } } })],
  ['arguments of a command', hostile({ command: { name: 'evalsha', args: [MARK] }, args: [MARK] })],
  ['a body, a password and whatever else', hostile({ body: MARK, password: MARK, value: MARK, [MARK]: 1 })],
  ['an invalid code', hostile({ code: { text: MARK } })],
  ['a cause', new TypeError('failed', { cause: hostile({ body: MARK }) })],
  ['several errors', hostile({ errors: [hostile({ body: MARK }), { body: MARK }] })],
])('of an error, %s are not logged, under any name', (_name, error) => {
  for (const name of ['err', 'failure']) {
    const { text, line } = logged({ [name]: error });
    expect(text).not.toContain(MARK);
    expect(line[name]).toMatchObject({ type: 'TypeError', stack: expect.stringMatching(/\n +at /) as string });
    expect((line[name] as { message: string }).message).toMatch(/^failed/);
  }
});

test.each<[string, unknown]>([
  ['an object', { password: MARK }],
  ['an array', [MARK]],
  ['a request', { method: 'GET', headers: { authorization: MARK }, socket: {} }],
])('%s is not logged', (_name, value) => {
  expect(logged({ value, before: 1 }).text).not.toContain(MARK);
  expect(logged({ value, before: 1 }).line).toMatchObject({ value: '[object]', before: 1, msg: 'said' });
});

test('plain values stay, also beside an object', () => {
  const fields = { master: null, shard: 'a', isReady: false };
  expect(logged({ ...fields, value: {} }).line).toMatchObject(fields);
});

test('of an error, code, command and nested errors are logged', () => {
  const inner = hostile({ code: 'ECONNREFUSED' });
  expect(logged({ err: hostile({ code: 'E', command: { name: 'get' }, errors: [inner] }) }).line).toMatchObject({
    err: { code: 'E', command: 'get', aggregateErrors: [{ message: 'failed', code: 'ECONNREFUSED' }] },
  });
});

test('a fatal line and all lines before it are written at once, like everything at a flush', () => {
  let text = '';
  const logger = createLogger('info', new LineGatherer({ write: (lines) => (text += lines) }));
  logger.info('first');
  logger.fatal('second');
  expect(text).toMatch(/first.*\n.*second.*\n$/);
  logger.info('third');
  expect(text).not.toMatch(/third/);
  logger.flush();
  expect(text).toMatch(/third/);
});

test('the lines of a turn are written together at its end, and once', async () => {
  const writes: string[] = [];
  const gatherer = new LineGatherer({ write: (text) => void writes.push(text) });
  for (const lines of [['a\n', 'b\n'], ['c\n']]) {
    for (const line of lines) gatherer.write(line);
    await new Promise(setImmediate);
  }
  expect(writes).toEqual(['a\nb\n', 'c\n']);
  gatherer.write('x'.repeat(65_536));
  expect(writes).toHaveLength(3);
});
