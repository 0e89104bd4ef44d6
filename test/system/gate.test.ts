// Verdicts belong to a commit, a failure stays, and a release needs all of the gate.
import { spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parseChaosFlags } from '../../chaos/suite/flags.ts';
import { GATE, GATE_CONTROLS, GATE_SCENARIOS } from '../../release/gate-parts.ts';
import { type Part, runParts } from '../../release/parts.ts';
import { Results, RESULTS_FILE, type Verdict, worseOf } from '../../release/results.ts';
import { ROOT } from '../../stack/root.ts';
import { COMPILE_CACHE } from '../support/compile-cache.ts';
import { gitRepository } from '../support/git-repository.ts';

function checkout() {
  const { dir, commit } = gitRepository();
  writeFileSync(join(dir, '.gitignore'), '.results/\n');
  writeFileSync(join(dir, 'code'), 'first');
  commit('first');
  for (const method of ['log', 'error'] as const) {
    const spy = vi.spyOn(console, method).mockImplementation(() => {});
    onTestFinished(() => spy.mockRestore());
  }
  const run = (program: string, ...args: string[]) => {
    const env = { ...COMPILE_CACHE, PATH: process.env['PATH'], RECORD_VERDICTS: '1' };
    const { status, stdout, stderr } = spawnSync(process.execPath, [join(ROOT, program), ...args], { cwd: dir, env });
    return { status, output: `${String(stdout)}${String(stderr)}` };
  };
  return { dir, commit, run, results: new Results(dir) };
}

const add = (results: Results, name: string, verdict: Verdict): void =>
  results.record({ name, verdict, seconds: 1, detail: '' });

test.each<[Verdict, Verdict]>([
  ['red', 'dead'],
  ['dead', 'void'],
  ['void', 'green'],
])('%s outweighs %s, whichever came first', (worse, better) => {
  expect([worseOf(worse, better), worseOf(better, worse)]).toEqual([worse, worse]);
});

test.each<[Verdict[], Verdict | undefined]>([
  [['void'], undefined],
  [['void', 'green'], 'green'],
  [['dead', 'green'], 'dead'],
  [['green', 'red'], 'red'],
])('after %j, what counts is %s', (verdicts, counts) => {
  const { dir, results } = checkout();
  for (const verdict of verdicts) add(results, 'one', verdict);
  expect(new Results(dir).of('one')?.verdict).toBe(counts);
});

test('a verdict holds only for the code and the Redis that it ran with', () => {
  const { dir, commit, results } = checkout();
  const isKnown = (name: string, redisServer?: string): boolean => new Results(dir, redisServer).of(name) !== null;
  add(results, 'one', 'green');
  expect([isKnown('one'), isKnown('one', 'valkey-server')]).toEqual([true, false]);

  for (const file of ['code', 'new-file']) {
    writeFileSync(join(dir, file), 'second');
    add(new Results(dir), file, 'green');
    expect([isKnown('one'), isKnown(file)]).toEqual([false, true]);
    writeFileSync(join(dir, file), 'third');
    expect(isKnown(file)).toBe(false);
  }
  add(results, 'begun before the change', 'green');
  expect(results.of('begun before the change')).toBeNull();
  commit('second');
  expect(isKnown('one')).toBe(false);
});

test('a damaged line is an error, because it could have been a failure', () => {
  const { dir, results } = checkout();
  add(results, 'one', 'green');
  appendFileSync(join(dir, RESULTS_FILE), '{"commit":');
  expect(() => results.of('one')).toThrow(`Line 2 of ${RESULTS_FILE} is damaged`);
});

test('a second call runs only what has no verdict, and never what has failed', () => {
  const { dir, results } = checkout();
  const log = join(dir, '.results/ran');
  const part = (title: string, code: number, more: Partial<Part> = {}): Part => ({
    title,
    names: [title],
    command: (missing) => ['sh', '-c', `echo ${missing.join()} >>${log}; exit ${code}`],
    records: 'nothing',
    ...more,
  });
  add(results, 'done', 'green');
  const parts = [part('good', 0), part('bad', 1), part('files', 1, { names: ['done', 'open'], records: 'files' })];
  expect(runParts([...parts, part('stopped', 130), part('after', 0)], results, process.env)).toBe(false);
  expect(runParts([...parts.slice(0, 2), part('stopped', 0)], results, process.env)).toBe(true);
  expect(readFileSync(log, 'utf8')).toBe('good\nbad\nopen\nstopped\nstopped\n');
  expect(results.failures().map(({ name }) => name)).toEqual(['bad', 'files']);
});

test('the scenarios, controls and files of the gate exist', () => {
  expect(() => parseChaosFlags(['--only', GATE_SCENARIOS.join(), '--control', GATE_CONTROLS.join()])).not.toThrow();
  const files = GATE.filter(({ records }) => records === 'files').flatMap(({ names }) => names);
  expect(files.filter((file) => !existsSync(join(ROOT, file)))).toEqual([]);
  const outsideSlow = globSync('test/**/*.test.ts', { cwd: ROOT, exclude: ['test/slow', 'test/released'] });
  expect(files).toEqual(expect.arrayContaining(outsideSlow));
});

test.each([
  ['a failed test', 'throw new Error()', '', 'two.test.js'],
  ['a failed teardown', '', 'throw new Error()', 'vitest'],
])('a run records each test file, and %s is red', (_, inTest, inTeardown, red) => {
  const { dir, commit, run } = checkout();
  const reporters = [join(ROOT, 'test/support/results-reporter.ts')];
  const config = { test: { globals: true, globalSetup: 'setup.js', reporters } };
  writeFileSync(join(dir, '.gitignore'), '.results/\nnode_modules/\n');
  writeFileSync(join(dir, 'vitest.config.mjs'), `export default ${JSON.stringify(config)}`);
  writeFileSync(join(dir, 'setup.js'), `export default () => () => { ${inTeardown} }`);
  writeFileSync(join(dir, 'one.test.js'), `test('one', () => {})`);
  writeFileSync(join(dir, 'two.test.js'), `test('two', () => { ${inTest} })`);
  commit('tests');
  expect(run('node_modules/vitest/vitest.mjs', 'run').status).toBe(1);
  const results = new Results(dir);
  expect([results.of('one.test.js')?.verdict, results.failures().map(({ name }) => name)]).toEqual(['green', [red]]);
});

test('a release needs every part of the gate, and no failure of any other run', () => {
  const { run, results } = checkout();
  const [first = '', ...others] = GATE.flatMap(({ names }) => names);
  results.record(...others.map((name) => ({ name, verdict: 'green' as const, seconds: 1, detail: '' })));
  expect(run('release/release.ts', 'minor')).toEqual({
    status: 2,
    output: expect.stringMatching(
      /not passed "npm run gate":\n- npm run simulate -- --seeds 5000: no verdict[^\n]*\n$/,
    ) as string,
  });
  add(results, first, 'green');
  expect(run('release/gate.ts', '--check')).toMatchObject({ status: 0 });
  add(results, 'a scenario of the night', 'dead');
  add(results, 'a scenario of the night', 'green');
  const refusal = expect.stringContaining('- a scenario of the night: dead') as string;
  expect(run('release/gate.ts', '--check')).toEqual({ status: 1, output: refusal });
  expect(run('release/release.ts', 'minor')).toEqual({ status: 2, output: refusal });
});
