// How long saves wait while Redis catches up with the archive, is rebuilt from it, or gets a larger index.
import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type Stack, startStack } from '../../stack/stack.ts';
import { runArchiveCommand, savedAt, untilArchived } from '../archive-jobs.ts';
import { DEFAULT_KEYSPACE, openBenchStore } from '../bench-store.ts';
import { fill, FILLED_BYTES } from '../fill.ts';
import type { Figure } from '../report.ts';
import type { Scenario } from '../scenario.ts';

const MOST_ITEMS = 1_000_000;
/** What the older Redis lacks. */
const NEWER_ITEMS = 5_000;

export const recovery: Scenario = {
  name: 'recovery',
  title: `How long a catch-up, a rebuild and a resize take, for a million items of ${FILLED_BYTES} bytes`,
  async run({ workshop, items: most, say }) {
    const items = Math.min(most, MOST_ITEMS);
    const dir = join(workshop.dir, 'ours');
    const [data, backup] = [join(dir, 'redis'), join(workshop.dir, 'backup')];
    const figures: Figure[] = [];
    const timed = async <T>(what: string, work: () => Promise<T>): Promise<T> => {
      say(what);
      const startedMs = performance.now();
      const result = await work();
      figures.push({ what: `seconds for ${what}`, value: (performance.now() - startedMs) / 1_000 });
      return result;
    };
    const timeStart = async (what: string): Promise<Stack> => {
      const stack = await timed(what, () => start(dir));
      if ((await savedAt(stack)) === items) return stack;
      await stack.stop();
      throw new Error(`Items are missing after ${what}`);
    };

    await save(dir, 0, items - NEWER_ITEMS);
    cpSync(data, backup, { recursive: true });
    await save(dir, items - NEWER_ITEMS, items);
    await (await timeStart('an ordinary start')).stop();

    rmSync(data, { recursive: true });
    renameSync(backup, data);
    await (await timeStart('a start with an older Redis')).stop();

    rmSync(data, { recursive: true });
    await using rebuilt = await timeStart('a start with an empty Redis');
    const resize = ['rebuild', '--buckets', String(2 * DEFAULT_KEYSPACE.buckets)];
    await timed('a resize', () => runArchiveCommand(rebuilt, { ARCHIVE_URL: join(dir, 'archive') }, ...resize));
    return figures;
  },
};

const start = (dir: string): Promise<Stack> => startStack({ dir, instances: 1, archivers: 1 });

async function save(dir: string, from: number, to: number): Promise<void> {
  await using stack = await start(dir);
  const store = await openBenchStore(stack.redis);
  await fill(store, from, to);
  await store.close(1_000);
  await untilArchived(stack);
}
