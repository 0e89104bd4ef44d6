// The file of the audit log.
import fs, { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { openAuditLog } from '../../../src/lib/observability/audit-log.ts';
import { recordedReporting } from '../../support/reporting.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const EVENT = { event: 'erase', outcome: 'erased', address: '10.0.0.1' } as const;

test('is readable by its owner only, and keeps the lines of earlier starts', async () => {
  const path = join(temporaryFolder('audit'), 'audit.log');
  const { metrics, logger } = recordedReporting();
  for (const requestId of ['first', 'second']) {
    const log = openAuditLog(path, metrics, logger);
    log.record({ ...EVENT, requestId });
    await log.close();
  }
  const lines = readFileSync(path, 'utf8').trimEnd().split('\n');
  expect(lines.map((line) => JSON.parse(line) as unknown)).toEqual(
    ['first', 'second'].map((requestId) => ({ ...EVENT, requestId, time: expect.stringMatching(/Z$/) as string })),
  );
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test('counts a line that it cannot keep', async () => {
  const { metrics, logger, series } = recordedReporting();
  const log = openAuditLog(join(temporaryFolder('audit'), 'audit.log'), metrics, logger);
  log.record({ ...EVENT, requestId: 'x'.repeat(64 * 1_048_576) });
  await log.close();
  expect(await series('audit_lines_lost_total')).toEqual({ audit_lines_lost_total: 1 });
});

test('a full disk is logged, and the line is written when there is room again', async () => {
  const path = join(temporaryFolder('audit'), 'audit.log');
  const { metrics, logger, lines } = recordedReporting();
  const log = openAuditLog(path, metrics, logger);
  const full = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
  using write = vi.spyOn(fs, 'write').mockImplementation((...args: unknown[]) => {
    setImmediate(args.at(-1) as (error: Error) => void, full);
  });
  log.record({ ...EVENT, requestId: 'first' });
  await expect.poll(() => lines[0]).toMatchObject({ level: 'error', reason: 'ENOSPC' });
  write.mockRestore();
  log.record({ ...EVENT, requestId: 'second' });
  await log.close();
  expect(readFileSync(path, 'utf8')).toMatch(/^.*"first".*\n.*"second".*\n$/);
});
