// A client that a generator makes from openapi.json saves, imports and follows items, and validates each response.
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { historyService } from '../support/history-service.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

/** In a folder of their own, because the generator needs the compiler API that our TypeScript 7 lacks. */
const PACKAGES = ['@hey-api/openapi-ts@0.99.0', 'typescript@5.9.3', 'zod@4.6.7'];

const GENERATE = `
import { createClient } from '@hey-api/openapi-ts';
await createClient({
  input: './openapi.json',
  output: { path: 'api', module: { extension: '.js' } },
  plugins: ['@hey-api/client-fetch', { name: '@hey-api/sdk', validator: { response: 'zod' } }],
});`;

const PROGRAM = `
import { client } from './api/client.gen.js';
import { followItems, importItems, saveItem, saveItems } from './api/index.js';
client.setConfig({ baseUrl: 'BASE_URL', throwOnError: true });
await saveItem({ body: { content: { order: 1 }, dedupKey: null } });
await saveItems({ body: { items: [{ content: { order: 2 } }] } });
await importItems({ body: new Blob(['{"content":{"order":3}}\\n{"content":{"order":4}}\\n']) });
const stop = new AbortController();
const { stream } = await followItems({ signal: stop.signal, sseMaxRetryAttempts: 1 });
const contents: string[] = [];
for await (const item of stream) if (contents.push(JSON.stringify(item.content)) === 4) break;
stop.abort();
console.log(contents.sort().join(' '));`;

test('it compiles, and its feed has what it has saved and imported', async () => {
  const { url } = await historyService({});
  const cwd = temporaryFolder('generated');
  const run = (command: string, ...args: string[]) => promisify(execFile)(command, args, { cwd });
  const files = {
    'package.json': '{"type":"module"}',
    'openapi.json': await (await fetch(`${url}/openapi.json`)).text(),
    'generate.js': GENERATE,
    'program.ts': PROGRAM.replace('BASE_URL', url),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  await run('npm', 'install', '--no-audit', '--ignore-scripts', '--prefer-offline', ...PACKAGES);
  await run(process.execPath, 'generate.js');
  await run('node_modules/.bin/tsc', '--strict', '--skipLibCheck', '--module', 'nodenext', 'program.ts');

  const { stdout } = await run(process.execPath, 'program.js');
  expect(stdout).toBe('{"order":1} {"order":2} {"order":3} {"order":4}\n');
});
