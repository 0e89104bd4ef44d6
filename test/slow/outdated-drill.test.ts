// Shuffled versions go to a consumer through a planned takeover, an unplanned one and a rebuild. Its own record judges each mark.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Dice } from '../../chaos/load/dice.ts';
import { readNewestParts } from '../../src/features/archive/format/journal-file.ts';
import { FolderStore } from '../../src/lib/object-store/folder-store.ts';
import { startSmallStack } from '../../stack/small-stack.ts';
import { waitFor } from '../../stack/wait.ts';
import { archiveCommand } from '../support/archive-stack.ts';
import { opened } from '../support/ending.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const OBJECTS = 60;
const MIRROR = { from: 'beginning', orderKey: '/object', outdated: { version: '/version' } };

type Event = { readonly object: number; readonly version: number };
type Delivery = { readonly receipt: string; readonly freshness: string; readonly item: { readonly content: Event } };

/** Repeats the request until it succeeds. A 409 is the answer to a repeated save. */
const post = <T>(url: string, body: object): Promise<T> =>
  waitFor(
    async () => {
      const headers = { 'content-type': 'application/json' };
      const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
      if (!response.ok && response.status !== 409) throw new Error(await response.text());
      return (await response.json()) as T;
    },
    { what: `${url} did not succeed` },
  );

/** How many items the subscription has confirmed, by the newest journal file. */
async function doneIn(archive: FolderStore): Promise<number> {
  const states = (await readNewestParts(archive)).map(
    ({ subscriptions }) => subscriptions['mirror']?.['state']?.values ?? [],
  );
  return states.reduce(
    (sum, values) => sum + (values.includes('done') ? Number(values[values.indexOf('done') + 1]) : 0),
    0,
  );
}

/** `dir` has what both sites share. Each site has its Redis and its archive in the folder `disk`. */
async function startSite(dir: string, name: string, disk: string, standbyOf?: string) {
  const env = {
    SITE: name,
    HOLD_URL: join(dir, 'holding'),
    SUBSCRIPTIONS_FILE: join(dir, 'subscriptions.json'),
    ...(standbyOf !== undefined && { STANDBY_OF: join(dir, standbyOf, 'archive') }),
  };
  let settings = {};
  const onArchivers = ([first]: readonly { settings: object }[]) => void (settings = first?.settings ?? {});
  const stack = await opened(startSmallStack({ dir: join(dir, disk), env, onArchivers }));
  const archive = new FolderStore(join(dir, disk, 'archive'));
  return {
    url: stack.url,
    takeOver: () => archiveCommand(settings, 'take-over', '--yes'),
    stop: () => stack.stop(),
    async kill() {
      await Promise.all(stack.parts.map((part) => part.kill()));
      await stack.stop();
    },
    /** Waits until its archive has a journal file from after this many confirmations. */
    async untilArchived(done: number) {
      await waitFor(async () => (await doneIn(archive)) >= done, { what: `${disk} lacks confirmations`, everyMs: 500 });
    },
  };
}

test(
  'no older version is marked as the newest, and all that the archive has are outdated',
  { timeout: 900_000 },
  async () => {
    const dir = temporaryFolder('outdated');
    writeFileSync(join(dir, 'subscriptions.json'), JSON.stringify({ subscriptions: { mirror: MIRROR } }));
    const all = Array.from({ length: OBJECTS * 6 }, (_, n) => ({
      object: n % OBJECTS,
      version: 1 + Math.floor(n / OBJECTS),
    }));
    const events = new Dice(83).shuffle(all);
    const highest = new Map<number, number>();
    let archived = new Map<number, number>();

    /** Saves the next events, and confirms all that comes. Counts the marks by what the consumer had confirmed before. */
    async function deliver({ url }: { url: string }, count: number) {
      const sent = events.splice(0, count);
      for (const content of sent) await post(`${url}/v1/items`, { content });
      const mirror = `${url}/v1/subscriptions/mirror`;
      const marks = { new: new Set<string>(), old: new Set<string>(), olderThanArchived: new Set<string>() };
      for (let done: string[] = []; ;) {
        const { deliveries } = await post<{ deliveries: Delivery[] }>(`${mirror}/pull`, {
          max: 100,
          done,
          waitSeconds: 1,
          leaseSeconds: 20,
        });
        for (const { item, freshness } of deliveries) {
          const { object, version } = item.content;
          const isBelow = (known: typeof highest): boolean => version < (known.get(object) ?? 0);
          marks[isBelow(archived) ? 'olderThanArchived' : isBelow(highest) ? 'old' : 'new'].add(freshness);
          if (!isBelow(highest)) highest.set(object, version);
        }
        done = deliveries.map(({ receipt }) => receipt);
        if (done.length > 0) continue;
        const state = (await (await fetch(mirror)).json()) as Record<'unread' | 'leased' | 'waiting' | 'done', number>;
        if (state.unread + state.leased + state.waiting === 0) return { ...marks, events: sent, done: state.done };
      }
    }
    const OUTDATED = new Set(['outdated']);
    function expectNoNewest(marks: Awaited<ReturnType<typeof deliver>>): void {
      expect(marks).toMatchObject({ new: new Set(['unknown']), olderThanArchived: OUTDATED });
      expect(marks.old).not.toContain('newest');
    }

    const a = await startSite(dir, 'a', 'a');
    const b = await startSite(dir, 'b', 'b', 'a');
    await b.untilArchived((await deliver(a, 50)).done);
    await deliver(a, 30);
    archived = new Map(highest);
    expect(await b.takeOver()).toContain('The old site has stepped down');
    const planned = await deliver(b, 60);
    expect(planned).toMatchObject({ new: new Set(['newest']), olderThanArchived: OUTDATED });
    expect(planned.old.difference(OUTDATED)).toEqual(new Set());

    await a.stop();
    let c = await startSite(dir, 'a', 'a-again', 'b');
    await c.untilArchived(planned.done);
    archived = new Map(highest);
    await deliver(b, 30);
    await b.kill();
    expect(await c.takeOver()).toContain('The old site has not handed over');
    const unplanned = await deliver(c, 60);
    expectNoNewest(unplanned);

    await c.untilArchived(unplanned.done);
    // What was confirmed only at the lost site is in no archive of this one.
    for (const { object, version } of unplanned.events)
      archived.set(object, Math.max(version, archived.get(object) ?? 0));
    await deliver(c, 30);
    await c.kill();
    rmSync(join(dir, 'a-again/redis/redis-1'), { recursive: true });
    c = await startSite(dir, 'a', 'a-again', 'b');
    expectNoNewest(await deliver(c, events.length));
  },
);
