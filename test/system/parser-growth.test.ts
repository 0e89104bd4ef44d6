// The work of parsers grows no faster than their texts. Otherwise one request could block an instance.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const SCRIPT = new URL('../support/parser-growth.ts', import.meta.url).pathname;

// A process of its own, because only modules that are loaded after the start are counted.
const { stdout } = await promisify(execFile)(process.execPath, [
  '--expose-gc',
  '--min-semi-space-size=128',
  '--max-semi-space-size=128',
  SCRIPT,
]);

test.each(Object.entries(JSON.parse(stdout) as Record<string, string[]>))(
  '%s takes at most linear time for texts that nest, repeat and escape',
  (_parser, growing) => expect(growing).toEqual([]),
);
