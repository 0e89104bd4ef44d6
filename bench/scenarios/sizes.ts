// What an item takes in the memory and on the disk of each Redis node.
import { DEFAULT_BUCKETS } from '../../src/model/index-size.ts';
import type { RedisNode } from '../../stack/redis-node.ts';
import { openBenchStore } from '../bench-store.ts';
import { instanceOf, startForEvents } from '../candidate.ts';
import { fill, FILLED_BYTES } from '../fill.ts';
import type { Work } from '../load-job.ts';
import { appendOnlyBytes, memoryOf, memoryWithoutLogs } from '../redis-memory.ts';
import type { Figure } from '../report.ts';
import type { Scenario } from '../scenario.ts';

/** The first items also pay for the hashes of the index. */
const ITEMS_BEFORE = 400_000;
const MEASURED_ITEMS = 40_000;
const WORKS: Readonly<Record<string, Work>> = {
  'an item of 100 bytes': { kind: 'save', contentBytes: FILLED_BYTES },
  'a webhook': { kind: 'webhook' },
};

export const sizes: Scenario = {
  name: 'sizes',
  title: 'Memory and disk for each item in Redis',
  async run({ workshop, say }) {
    // For its 8 GB, Redis would get so many hashes that the measured items still pay for new ones.
    const stack = await startForEvents(workshop, 'sizes', { env: { INDEX_BUCKETS: String(DEFAULT_BUCKETS) } });
    const [{ url }, master] = [instanceOf(stack), await stack.redis.masterNode()];
    const store = await openBenchStore(stack.redis);
    await fill(store, 0, ITEMS_BEFORE);
    await store.close(1_000);
    const figures: Figure[] = [];
    for (const [name, work] of Object.entries(WORKS)) {
      say(name);
      const before = await sizesOf(master, stack.redis.secrets);
      let saved = 0;
      while (saved < MEASURED_ITEMS) {
        const job = { url, work, connections: 32, durationMs: 2_000, seed: `${work.kind}-${saved}` };
        const { requests, statuses } = await workshop.load.run(job);
        if (Object.keys(statuses).some((status) => !status.startsWith('2')))
          throw new Error(`Some items were rejected: ${JSON.stringify(statuses)}`);
        saved += requests;
      }
      for (const [what, bytes] of await sizesOf(master, stack.redis.secrets)) {
        figures.push({ what: `${name}: bytes ${what}`, value: (bytes - (before.get(what) ?? 0)) / saved });
      }
    }
    return figures;
  },
};

async function sizesOf(node: RedisNode, secrets: string): Promise<Map<string, number>> {
  return new Map([
    ['of memory', await memoryOf(node, secrets)],
    ['of memory without its content', await memoryWithoutLogs(node)],
    ['in the append-only file', await appendOnlyBytes(node)],
  ]);
}
