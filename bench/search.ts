// What a search reads of the archive. It runs to the end, so that it finds all events of an order.
import { globSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { ItemsClient } from '../client/items-client.ts';
import { event } from '../stack/events.ts';
import type { Stack } from '../stack/stack.ts';
import { cpuSeconds } from './cpu.ts';
import { type Figure, spreadOf } from './report.ts';
import { pidsOf } from './workshop.ts';

const SEARCHED_EVENTS = 40;

/** The stack has the events from 0 to before `items`. */
export async function searchFigures({ instances, archivers, redis }: Stack, items: number): Promise<Figure[]> {
  const client = new ItemsClient({ baseUrl: instances[0]!.url });
  const segments = globSync(join(archivers[0]!.settings['ARCHIVE_URL']!, 'items/**/*.zst'));
  const archiveBytes = segments.reduce((sum, path) => sum + statSync(path).size, 0);
  const search = async (text: string) => {
    const pages = await Array.fromAsync(client.searchEvents(text, { limit: 200 }));
    return {
      keys: pages.flatMap(({ events }) => events.map(({ dedupKey }) => dedupKey)),
      percent: (100 * pages.reduce((sum, page) => sum + (page.archiveBytes ?? 0), 0)) / archiveBytes,
    };
  };

  const percents: number[] = [];
  for (let i = 0; i < SEARCHED_EVENTS; i++) {
    const { key, order = key } = event(Math.floor((i * items) / SEARCHED_EVENTS));
    for (const text of new Set([key, `${order}`])) {
      const { keys, percent } = await search(text);
      if (!keys.includes(key)) throw new Error(`The search for ${text} has missed an event`);
      percents.push(percent);
    }
  }

  const seconds = (): number => pidsOf([...instances, ...redis.nodes]).reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  const before = seconds();
  await search('Jürgen Nobody');
  const { median, max } = spreadOf(percents);
  return [
    { what: '% of the archive that a search for an order number or id reads, median', value: median },
    { what: 'the same, at most', value: max },
    { what: 'CPU µs for each item to search for a name', value: ((seconds() - before) * 1e6) / items },
  ];
}
