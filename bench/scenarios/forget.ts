// Four periods pass on a clock that this scenario moves. Do memory and files level off with FORGET_AFTER?
import { globSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MovedClock } from '../../chaos/forgetting/moved-clock.ts';
import { waitFor } from '../../stack/wait.ts';
import { startOurs } from '../candidate.ts';
import { memoryWithoutLogs } from '../redis-memory.ts';
import { compared } from '../report.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';

const PERIOD_DAYS = 30;
const PERIODS = 4;
/** A little more than half a period, so that each item is clearly old or young. */
const STEP_DAYS = 16;
const STEPS_PER_PERIOD = 2;
const ITEMS_PER_STEP = 10_000;
const ITEMS_PER_REQUEST = 500;
/** Two sweeps of these archivers, and the instance's next look at the index. */
const SETTLE_MS = 15_000;

type Size = { readonly memoryKb: number; readonly filesKb: number; readonly files: number };

export const forget: Scenario = {
  name: 'forget',
  title: 'Memory and files over four periods of FORGET_AFTER',
  async run(context) {
    const ours = await sizesWith('FORGET_AFTER', context);
    const others = await sizesWith('CONTENT_RETENTION', context);
    const rows = { memoryKb: 'KB in Redis without contents', filesKb: 'KB in the archive', files: 'files' };
    return (Object.keys(rows) as (keyof Size)[]).flatMap((field) =>
      ours.map((size, i) => {
        const what = `${rows[field]} after ${(i + 1) * STEPS_PER_PERIOD * STEP_DAYS} days`;
        return compared(what, [size[field]], 'CONTENT_RETENTION alone', [(others[i] as Size)[field]]);
      }),
    );
  },
};

/** The size at the end of each period. */
async function sizesWith(setting: string, { workshop, say }: ScenarioContext): Promise<Size[]> {
  const dir = join(workshop.dir, setting);
  const clock = new MovedClock(dir);
  const options = clock.stackOptions({ [setting]: `${PERIOD_DAYS}d` });
  const stack = await startOurs(workshop, { ...options, archivers: 1 }, setting);
  await clock.move(stack, 0);
  const sizes: Size[] = [];
  for (let step = 1; step <= PERIODS * STEPS_PER_PERIOD; step++) {
    for (let n = 0; n < ITEMS_PER_STEP; n += ITEMS_PER_REQUEST) await saveSome(stack.url, `${step} ${n}`);
    await clock.move(stack, STEP_DAYS);
    if (step % STEPS_PER_PERIOD !== 0) continue;
    const isDone = async (): Promise<boolean> => {
      const { storage } = (await (await fetch(`${stack.url}/v1/status`)).json()) as { storage: Record<string, number> };
      const old = (step - 1) * ITEMS_PER_STEP;
      return storage[setting === 'FORGET_AFTER' ? 'forgotten' : 'expired'] === old;
    };
    await waitFor(isDone, { what: 'the old items did not go', everyMs: 1_000 });
    await sleep(SETTLE_MS);
    const bytes = globSync(join(dir, 'archive/**/*.{zst,filter}')).map(
      (path) => statSync(path, { throwIfNoEntry: false })?.size ?? 0,
    );
    sizes.push({
      memoryKb: (await memoryWithoutLogs(await stack.redis.masterNode())) / 1_000,
      filesKb: bytes.reduce((sum, size) => sum + size, 0) / 1_000,
      files: bytes.length,
    });
    say(`${setting}: ${step * STEP_DAYS} days, ${step * ITEMS_PER_STEP} items`);
  }
  await stack.stop();
  return sizes;
}

async function saveSome(url: string, name: string): Promise<void> {
  const items = Array.from({ length: ITEMS_PER_REQUEST }, (_, i) => ({ content: `item ${name} ${i}` }));
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ items }) };
  const response = await fetch(`${url}/v1/items/batch`, request);
  const text = await response.text();
  if (!response.ok) throw new Error(`a batch got ${response.status}: ${text}`);
}
