// A scenario that damages a segment must bring it back, or the checker blames the service for it.
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { damage } from '../../../chaos/faults/archive.ts';
import type { Chaos } from '../../../chaos/faults/chaos.ts';
import { Dice } from '../../../chaos/load/dice.ts';

test.each([
  ['a file of the same version from another archiver', 'b_a_v9_other.zst', true],
  ['an earlier version', 'b_a_v8_other.zst', true],
  ['a later version of another segment', 'c_b_v10_other.zst', true],
  ['a later version', 'b_a_v10_other.zst', false],
])('whether a missing segment is copied back beside %s', (_, neighbour, isBack) => {
  const folder = mkdtempSync(join(tmpdir(), 'segments-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'b_a_v9_own.zst');
  for (const file of [path, join(folder, neighbour)]) writeFileSync(file, 'items');

  damage({ dice: new Dice(1) } as Chaos, path, 'missing')();

  expect(existsSync(path)).toBe(isBack);
});
