import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { engineProgram } from '../../../stack/engine.ts';

test('REDIS_SERVER can be a name in PATH, or a path', () => {
  expect(existsSync(engineProgram('sh') ?? '')).toBe(true);
  expect(engineProgram('./sh')).toBe('./sh');
});
