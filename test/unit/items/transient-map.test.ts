// Maps whose entries come and go: nothing is lost.
import { expect, test } from 'vitest';
import { TransientMap } from '../../../src/model/transient-map.ts';

const LIVE = 1_000;

/** Adds entries and deletes each after `LIVE` others. */
function passThrough(map: TransientMap<number, object>, from: number, to: number): void {
  for (let key = from; key < to; key++) {
    map.set(key, { key });
    map.delete(key - LIVE);
  }
}

test('a transient map keeps what is not deleted', () => {
  const map = new TransientMap<number, object>();
  map.set(-1, { key: -1 });
  passThrough(map, LIVE, 50_000);
  expect(map.get(-1)).toEqual({ key: -1 });
  expect(map.get(49_999)).toEqual({ key: 49_999 });
  expect(map.get(49_999 - LIVE + 1)).toBeDefined();
  expect(map.get(49_999 - LIVE)).toBeUndefined();
});
