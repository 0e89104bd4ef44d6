// What loading the Redis client does to the rest of the process.
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

const OPTIONS = new URL('../../../../src/redis/connection/connection-options.ts', import.meta.url);

test('V8 keeps the methods of strings in its fast mode', () => {
  const program = `import('${OPTIONS.href}').then(() => process.stdout.write(String(%HasFastProperties(String.prototype))))`;
  expect(execFileSync(process.execPath, ['--allow-natives-syntax', '--eval', program]).toString()).toBe('true');
});
