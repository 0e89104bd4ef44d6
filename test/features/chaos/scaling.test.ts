// The evidence and the faults that the scenarios of scaling add to a thread.
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { expect, test } from 'vitest';
import { Signals } from '../../../chaos/system/archiver/signals.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const PRELOAD = new URL('../../../chaos/system/watched-scaling.ts', import.meta.url).href;
const PROGRAM = `import(${JSON.stringify(PRELOAD)}).then(async () => {
  const { parentPort } = await import('node:worker_threads');
  parentPort.postMessage({ kind: 'progress', items: 1 });
  parentPort.postMessage({ kind: 'built', built: { segment: { name: 'items/000/a.zst' } } });
});`;

test('one segment thread gets the armed fault, and the segment of the next one is recorded', async () => {
  const signals = new Signals(temporaryFolder('signals'));
  const options = { eval: true, name: 'seal', execArgv: [], env: { CHAOS_SIGNALS: signals.dir } };
  const run = async () => [await once(new Worker(PROGRAM, options), 'exit'), signals.workOf('segments', process.pid)];
  signals.arm('thread-dies');
  expect(await run()).toEqual([[1], []]);
  expect(signals.takeFrozen()).toBe(process.pid);
  expect(await run()).toEqual([[0], ['items/000/a.zst']]);
});
