// The audit log of a running service: complete, also when the process ends at once.
import { execFile } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { post } from '../support/http-load.ts';
import { RedisServer } from '../support/redis-server.ts';
import { ServiceProcess } from '../support/service-process.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const dir = temporaryFolder('audit');
const redis = await RedisServer.started();

const save = async (url: string, content: string): Promise<string> =>
  ((await (await post(url, content)).json()) as { id: string }).id;
const linesOf = (path: string) =>
  readFileSync(path, 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Record<string, string>);

test('after SIGTERM every response has its line, and the next process appends', async () => {
  const path = join(dir, 'audit.log');
  const settings = { REDIS_URL: redis.url, AUDIT_LOG: path };
  const ids: string[] = [];
  for (const round of ['a', 'b']) {
    await using service = new ServiceProcess(settings);
    const url = await service.ready();
    ids.push(...(await Promise.all(Array.from({ length: 200 }, (_, i) => save(url, `${round} ${i}`)))));
    service.kill('SIGTERM');
    expect(await service.ended()).toEqual({ code: 0, signal: null });
  }
  const lines = linesOf(path);
  expect(new Set(lines.map(({ itemId }) => itemId))).toEqual(new Set(ids));
  expect(lines).toHaveLength(400);
  expect(lines[0]).toMatchObject({ event: 'save', outcome: 'saved', address: '127.0.0.1' });
  expect(lines[0]?.['time']).toMatch(/^\d{4}-.*Z$/);
  expect(statSync(path).mode & 0o077).toBe(0);
});

test('waiting lines are written even when the process ends at once', async () => {
  const path = join(dir, 'exit.log');
  const code = `
    import { readFileSync } from 'node:fs';
    const { waitFor } = await import('${new URL('../../stack/wait.ts', import.meta.url).href}');
    const { openAuditLog } = await import('${new URL('../../src/lib/observability/audit-log.ts', import.meta.url).href}');
    const log = openAuditLog('${path}', { auditLinesLost: { inc() {} } }, { error() {} });
    log.record({ outcome: 'first' });
    await waitFor(() => readFileSync('${path}', 'utf8') !== '', { everyMs: 5, what: 'the first line was not written' });
    for (let i = 0; i < 1_000; i++) log.record({ outcome: 'last' });
    process.exit(3);`;
  const args = ['--input-type=module', '--eval', code];
  await expect(promisify(execFile)(process.execPath, args)).rejects.toMatchObject({ code: 3 });
  expect(linesOf(path)).toHaveLength(1_001);
});

test('a file without write permission prevents the start', async () => {
  await using service = new ServiceProcess({ REDIS_URL: redis.url, AUDIT_LOG: join(dir, 'nowhere', 'audit.log') });
  expect(await service.ended()).toEqual({ code: 1, signal: null });
  expect(service.stderr).toBe('item-integration: AUDIT_LOG cannot be written: ENOENT\n');
});
