// The time of a takeover by the number of real events. The first site is stopped during each, and its archive is away.
import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SOURCES } from '../../stack/events.ts';
import { pour } from '../../stack/pour.ts';
import { type Stack, startStack } from '../../stack/stack.ts';
import { waitFor } from '../../stack/wait.ts';
import { PATIENCE_MS, runArchiveCommand, savedAt, type Settings, untilArchived } from '../archive-jobs.ts';
import type { Figure } from '../report.ts';
import type { Scenario } from '../scenario.ts';

const MOST_EVENTS = 1_000_000;
/** Each size is a tenth of the next. */
const FEWEST_EVENTS = 1_000;

export const takeover: Scenario = {
  name: 'takeover',
  title: 'How long a standby needs to take over, by the number of real events',
  async run({ workshop: { dir }, items, say }) {
    const sizes: number[] = [];
    for (let size = Math.min(items, MOST_EVENTS); size >= FEWEST_EVENTS; size = Math.floor(size / 10))
      sizes.unshift(size);
    const shared = { SOURCES_FILE: join(dir, 'sources.json') };
    writeFileSync(shared.SOURCES_FILE, JSON.stringify({ sources: SOURCES }));
    const first = { ...shared, SITE: 'a', HOLD_URL: join(dir, 'holding'), ARCHIVE_URL: join(dir, 'archive-a') };
    const figures: Figure[] = [];
    for (const [i, size] of sizes.entries()) {
      await fill(join(dir, 'a'), first, sizes[i - 1] ?? 0, size);
      say(`the first site has ${size} events`);
      // Its own holding location, so that the first site never sees the claim.
      const home = join(dir, 'b');
      cpSync(first.HOLD_URL, join(home, 'holding'), { recursive: true });
      const locations = { HOLD_URL: join(home, 'holding'), ARCHIVE_URL: join(home, 'archive') };
      const seconds = await timeTakeover(
        home,
        { ...shared, ...locations, SITE: 'b', STANDBY_OF: first.ARCHIVE_URL },
        size,
      );
      figures.push({ what: `seconds from the command to the first read, with ${size} events`, value: seconds });
      say(`the takeover took ${seconds.toFixed(1)} s`);
      rmSync(home, { recursive: true });
    }
    return figures;
  },
};

const start = (dir: string, env: Settings): Promise<Stack> => startStack({ dir, env, instances: 1, archivers: 1 });

/** Sends the events from `first` to before `end`, and stops when the archive has them. */
async function fill(dir: string, env: Settings, first: number, end: number): Promise<void> {
  await using site = await start(dir, env);
  await pour(site.url, { first, count: end - first });
  await waitFor(async () => (await savedAt(site)) === end, { what: 'not all events were saved', everyMs: 500 });
  await untilArchived(site);
}

async function timeTakeover(dir: string, env: Settings, size: number): Promise<number> {
  await using site = await start(dir, env);
  const isCopied = (): boolean => readdirSync(env['ARCHIVE_URL'] ?? '').includes('archive.json');
  await waitFor(isCopied, { what: 'the standby has no copy', everyMs: 500, timeoutMs: PATIENCE_MS });
  const startedMs = performance.now();
  // The first data centre is gone, with its archive.
  await runArchiveCommand(site, { ...env, STANDBY_OF: join(dir, 'gone') }, 'take-over', '--yes');
  await waitFor(async () => (await savedAt(site)) === size, { what: 'the new site lacks events', everyMs: 100 });
  return (performance.now() - startedMs) / 1_000;
}
