// The audit log: a JSON line for each save, erasure and rejected key, in its own file.
import { closeSync, openSync } from 'node:fs';
import { once } from 'node:events';
import { pino } from 'pino';
import type { Logger } from './logger.ts';
import type { Metrics } from './metrics.ts';

/** One audited action. It never contains the content of an item or an API key. */
export type AuditEvent = {
  readonly event: 'save' | 'erase' | 'authentication' | 'subscription' | 'source' | 'setup';
  readonly outcome: string;
  readonly requestId: string;
  /** The client address, taken from the proxy only if the proxy is trusted. */
  readonly address: string;
  /** The client that the API key belongs to, or the source of a webhook; undefined without a valid key. */
  readonly client?: string | undefined;
  readonly keyId?: string | undefined;
  /** The space that an admin has acted in. */
  readonly space?: string | undefined;
  readonly digest?: string | undefined;
  readonly itemId?: string | undefined;
  readonly subscription?: string | undefined;
  readonly source?: string | undefined;
};

export type AuditLog = {
  record(event: AuditEvent): void;
  /** Resolves when all lines are written. */
  close(): Promise<void>;
};

/** If this much waits for the disk, further lines are dropped and counted. */
const MAX_WAITING_BYTES = 67_108_864;

/**
 * Opens the file for appending, readable by its owner only. Throws if it cannot. Lines are written in the background,
 * so no request waits for the disk. `kill -9` loses the last few milliseconds.
 */
export function openAuditLog(path: string, { auditLinesLost }: Metrics, logger: Logger): AuditLog {
  closeSync(openSync(path, 'a', 0o600));
  const file = pino.destination({ dest: path, append: true, sync: false, mode: 0o600, maxLength: MAX_WAITING_BYTES });
  file.on('drop', () => auditLinesLost.inc());
  file.on('error', ({ code }: NodeJS.ErrnoException) =>
    logger.error({ reason: code }, 'the audit log cannot be written'),
  );
  return {
    record: (event) => void file.write(`${JSON.stringify({ time: new Date().toISOString(), ...event })}\n`),
    async close() {
      // `end` also waits for a file that is still being opened.
      const closed = once(file, 'close');
      file.end();
      await closed.catch(() => {});
    },
  };
}
