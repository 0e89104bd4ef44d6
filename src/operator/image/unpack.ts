#!/usr/bin/env node
// The command "unpack" of the image: writes ./items, the Compose files and ops/ as a tar file.
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { isatty } from 'node:tty';

const FOLDER = '/deployment';

const [word] = process.argv.slice(2);
if (word !== undefined || isatty(1)) {
  console.error(
    'unpack: writes ./items and the Compose files. Run it without a terminal, in an empty folder: docker run --rm IMAGE unpack | tar -x',
  );
  process.exitCode = word === '--help' || word === '-h' ? 0 : 2;
} else {
  // Not the folder itself, whose mode and owner are the operator's.
  const { status } = spawnSync('tar', ['-cf', '-', ...readdirSync(FOLDER)], { cwd: FOLDER, stdio: 'inherit' });
  process.exitCode = status ?? 1;
}
