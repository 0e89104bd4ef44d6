// Maps whose entries come and go stay cheap for garbage collection.
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { TransientMap } from '../../src/model/transient-map.ts';

const LIVE = 1_000;

/** The size of the old generation. */
const oldBytes = (): number =>
  getHeapSpaceStatistics().find(({ space_name }) => space_name === 'old_space')?.space_used_size ?? NaN;

/** Adds entries and deletes each after `LIVE` others. Returns how many bytes reached the old generation. */
function passThrough(map: Map<number, object> | TransientMap<number, object>): number {
  let moved = 0;
  for (let key = 0; key < 2_000_000;) {
    const before = oldBytes();
    for (const end = key + 20_000; key < end; key++) {
      map.set(key, { key });
      map.delete(key - LIVE);
    }
    moved += Math.max(0, oldBytes() - before);
  }
  return moved;
}

test('deleted entries of a transient map do not reach the old generation, while those of a Map do', () => {
  // As `npm start` does.
  setFlagsFromString('--no-allocation-site-pretenuring');
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const [ofMap, ofTransientMap] = [new Map<number, object>(), new TransientMap<number, object>()].map((map) => {
    passThrough(map);
    // Moves all that is alive to the old generation.
    collect();
    return passThrough(map);
  }) as [number, number];
  expect(ofTransientMap).toBeLessThan(ofMap / 4);
});
