// Noticing that a file has changed, on local disks and on network disks.
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { haveChanged, versionOf } from '../../../src/app/file-version.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

test.each([true, false])('a file that appears, changes or goes is noticed once; local: %s', async (isLocal) => {
  const path = join(temporaryFolder('versions'), 'file');
  for (const change of [() => writeFileSync(path, '1'), () => writeFileSync(path, '22'), () => rmSync(path)]) {
    const versions = new Map([[path, { ...versionOf(path), isLocal }]]);
    expect(await haveChanged(versions)).toBe(false);
    change();
    expect(await haveChanged(versions)).toBe(true);
  }
});

test('a disk of an unknown kind is not taken as local', () => {
  expect(['/proc/version', '/no/such/folder/file'].map((path) => versionOf(path).isLocal)).toEqual([false, false]);
});
