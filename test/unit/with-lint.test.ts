// `npm test` fails for a finding of the linter as well as for a test, and shows both.
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../stack/root.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const bin = temporaryFolder('with-lint');

test.each([
  [0, 0, 0],
  [1, 0, 1],
  [0, 3, 3],
])('if lint ends with %i and the tests with %i, the run ends with %i', (lint, tests, expected) => {
  writeFileSync(join(bin, 'npm'), `#!/bin/sh\necho "npm $*"\nexit ${lint}\n`, { mode: 0o755 });
  const { status, stdout } = spawnSync('sh', ['test/support/with-lint.sh', 'sh', '-c', `echo tests; exit ${tests}`], {
    cwd: ROOT,
    env: { PATH: `${bin}:${process.env['PATH']}` },
    encoding: 'utf8',
  });
  expect({ status, stdout }).toEqual({ status: expected, stdout: 'tests\nnpm run lint\n' });
});
