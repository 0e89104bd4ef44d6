// Every way to read items, or to find that they are duplicates.
import { rmSync } from 'node:fs';
import { ItemsClient } from '../../../client/index.ts';
import type { Ask } from '../../ask.ts';
import type { Deployment } from '../deployment.ts';
import type { Measure } from '../measure.ts';
import { forEach, itemOf, pullAll, readPages, saveStream, searchAll } from '../requests.ts';
import { sampleOf } from '../shapes.ts';
import type { Tools } from '../tools.ts';

export type Stored = {
  readonly contents: readonly string[];
  /** The ids of the items in the service and in the baseline. */
  readonly ids: ReadonlyMap<Ask, readonly string[]>;
  /** How many single requests a row makes. */
  readonly singles: number;
  /** How many items the baseline returns in place of 1,000. The service ends a page at a number of bytes. */
  readonly baselinePage: number;
};

export const CONNECTIONS = 8;
const MAX_IN_SMALL_PAGES = 5_000;

/** `place` says where the contents are. */
export async function reads(
  tools: Tools,
  deployment: Deployment,
  measure: Measure,
  stored: Stored,
  place: string,
): Promise<void> {
  const { commands, baseline, sheet } = tools;
  const { contents, ids, singles, baselinePage } = stored;
  const count = contents.length;
  const positions = [...contents.keys()];
  const requests: Measure['requests'] = (name, ...rest) => measure.requests(`${name}, ${place}`, ...rest);
  const jobs: Measure['jobs'] = (name, ...rest) => measure.jobs(`${name}, ${place}`, ...rest);
  const single = async (name: string, send: (ask: Ask, n: number) => Promise<unknown>): Promise<void> => {
    const sending = (some: readonly number[]) => (ask: Ask) => forEach(some, CONNECTIONS, (n) => send(ask, n));
    const [warmUp, measured] = [
      sending(sampleOf(positions, Math.ceil(singles / 2))),
      sending(sampleOf(positions, singles)),
    ];
    if (sheet.wants(`${name}, ${place}`)) await Promise.all([warmUp(deployment.ask), warmUp(baseline.ask)]);
    await requests(name, singles, measured);
  };

  await single('GET by id', (ask, n) => ask('GET', `/v1/items/${ids.get(ask)?.[n]}`));
  await single('duplicate (409)', (ask, n) => ask('POST', '/v1/items', itemOf(contents[n]!)));
  await single('lookup', (ask, n) => ask('POST', '/v1/items/lookup', itemOf(contents[n]!)));
  await requests('NDJSON of all again', count, (ask) => saveStream(ask, contents));
  const tenth = sampleOf(contents, Math.ceil(count / 10));
  await requests('NDJSON of a tenth again, in any order', tenth.length, (ask) => saveStream(ask, tenth));

  await requests('list, pages of 1,000', count, (ask) =>
    readPages(ask, `/v1/items?limit=${ask === baseline.ask ? baselinePage : 1_000}`, count),
  );
  const some = Math.min(count, MAX_IN_SMALL_PAGES);
  await requests('list, pages of 50', some, (ask) => readPages(ask, '/v1/items?limit=50', some));
  const follow = async (): Promise<void> => {
    const feed = new ItemsClient({ baseUrl: deployment.url }).feed();
    for (let left = count; left > 0; left--) await feed.next();
    await feed.return(undefined as never);
  };
  await jobs('client.feed', count, follow, () => readPages(baseline.ask, '/v1/items?limit=1000', count), {
    countsOwnTime: true,
  });
  await requests('search for a name', count, (ask) => searchAll(ask, 'Vogelsang'));
  await requests('search for an absent order number', count, (ask) => searchAll(ask, '47110815'));

  const [exported, copied] = [commands.newPath('export.ndjson'), commands.newPath('copy.txt')];
  await jobs(
    'items export (baseline: COPY)',
    count,
    () => commands.items(deployment, ['export', '--out', exported]),
    () => baseline.psql(`\\copy items (id, content) to '${copied}'`),
  );
  for (const path of [exported, copied]) rmSync(path, { force: true });

  await baseline.enqueueAll();
  await deployment.ask('POST', '/v1/subscriptions/all/seek', JSON.stringify({ to: 'beginning' }));
  await requests('replay: pull and confirm 100', count, (ask) => pullAll(ask, count));
}
