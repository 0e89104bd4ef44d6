// Log lines that cannot be written are dropped and counted, and never end the process.
import { spawnSync } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';
import { expect, test } from 'vitest';
import { LogOutput } from '../../../src/lib/observability/log-output.ts';
import { COMPILE_CACHE } from '../../support/compile-cache.ts';

/** A file that takes `room` bytes, and then fails with `code`. */
function fileWith(code: string, room: number) {
  const file = { text: '', room, pausedMs: 0, onPause: (): void => {} };
  const output = new LogOutput({
    write(bytes) {
      if (file.room === 0) throw Object.assign(new Error(code), { code });
      const part = bytes.subarray(0, file.room);
      file.room -= part.length;
      file.text += part.toString();
      return part.length;
    },
    pause(ms) {
      file.pausedMs += ms;
      file.onPause();
    },
  });
  return { file, output };
}

test.each(['ENOSPC', 'EIO', 'EPIPE'])(
  'after %s, the log continues on a new line, and says how many it lacks',
  (code) => {
    const { file, output } = fileWith(code, 6);
    output.write('one\ntwo\nthree\n');
    output.write('four\n');
    file.room = Infinity;
    output.write('five\n');
    output.write('six\n');
    const [one, cut, report = '', ...rest] = file.text.split('\n');
    expect([one, cut, ...rest]).toEqual(['one', 'tw', 'five', 'six', '']);
    expect(JSON.parse(report)).toMatchObject({ level: 'warn', lines: 3, reason: code });
    expect([output.lostLines, file.pausedMs]).toEqual([3, 0]);
  },
);

test('it waits for a reader that is behind, but only once for one that has stopped', () => {
  const { file, output } = fileWith('EAGAIN', 0);
  file.onPause = () => void (file.room = 2);
  output.write('one\n');
  expect([file.text, output.lostLines]).toEqual(['one\n', 0]);
  Object.assign(file, { pausedMs: 0, onPause() {} });
  for (const line of ['two\n', 'three\n', 'four\n']) output.write(line);
  expect([file.pausedMs, output.lostLines]).toEqual([1_000, 3]);
});

const pathOf = (name: string): string => new URL(`../../../src/lib/observability/${name}.ts`, import.meta.url).href;

test('a process whose standard output rejects everything goes on, and its metrics have the count', () => {
  const program = `
    const logger = (await import('${pathOf('logger')}')).createLogger('info');
    const { createCommonMetrics } = await import('${pathOf('common-metrics')}');
    const { registry } = createCommonMetrics({ connections: [], buildInfo: { version: '1', node: '24' } });
    for (const text of ['one', 'two']) {
      logger.info(text);
      await new Promise(setImmediate);
      console.error(await registry.getSingleMetricAsString('log_lines_lost_total'));
    }`;
  const readOnly = openSync(devNull, 'r');
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '--eval', program], {
    stdio: ['ignore', readOnly, 'pipe'],
    env: COMPILE_CACHE,
    encoding: 'utf8',
  });
  closeSync(readOnly);
  expect(stderr.match(/^log_lines_lost_total .*/gm)).toEqual(['log_lines_lost_total 1', 'log_lines_lost_total 2']);
  expect(status).toBe(0);
});
