// The first part of an instance's start: API keys, sources, the audit log, the archive and the holding location. It needs no Redis.
import { EventEmitter } from 'node:events';
import { inSpace } from '../model/space.ts';
import { type AuditLog, openAuditLog } from '../lib/observability/audit-log.ts';
import type { Logger } from '../lib/observability/logger.ts';
import type { Metrics } from '../lib/observability/metrics.ts';
import type { Readiness } from '../lib/observability/readiness.ts';
import { type Config, ConfigError } from './config.ts';
import { openArchiveFiles, openFiles } from './open-archive-files.ts';
import { openClientRules } from './open-client-rules.ts';
import { openKeys } from './open-keys.ts';
import { openSources, watchSources } from './open-sources.ts';

/** What all parts of a start share. `undo` closes what they open, in reverse order. */
export type Start = {
  readonly config: Config;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly readiness: Readiness;
  readonly undo: AsyncDisposableStack;
};

export type StartedFiles = Awaited<ReturnType<typeof startFiles>>;

export async function startFiles({ config, logger, metrics, readiness, undo }: Start) {
  /** Emits `change` when one of the operator's files has changed. */
  const fileChanges = new EventEmitter();
  const reporting = {
    metrics,
    logger,
    unreadable: new Map<string, string>(),
    changed: () => void fileChanges.emit('change'),
  };
  const keys = openKeys(config, readiness, reporting);
  undo.defer(keys.stop);
  const clientRules = await openClientRules(config, reporting);
  undo.defer(clientRules.stop);
  const sourceWatch = watchSources(metrics, logger);
  const sources = openSources(config, () => keys.check.areRequired(), { ...reporting, sourceWatch });
  undo.defer(sources.stop);
  const sourceNames = (): string[] => [...sources.entries().values()].map(({ space, name }) => inSpace(space, name));
  if (config.CORS_ORIGINS === '*' && !keys.check.areRequired())
    logger.warn('CORS_ORIGINS is *, and no API key is required: every website can read, save and erase items');
  if (config.CORS_ORIGINS !== '*' && config.CORS_ORIGINS?.some((origin) => origin.includes('*')) === true)
    logger.warn('CORS_ORIGINS has a pattern, which matches no origin: list each origin');
  const auditLog = openAudit(config, metrics, logger);
  undo.defer(async () => auditLog?.close());
  const archive = config.ARCHIVE_URL && (await openArchiveFiles(config.ARCHIVE_URL, config));
  undo.defer(() => archive?.close());
  const holdingLocation = config.HOLD_URL && (await openFiles('HOLD', config.HOLD_URL, config));
  undo.defer(() => holdingLocation?.close());
  return {
    fileChanges,
    reporting,
    keys,
    clientRules,
    sourceWatch,
    sources,
    sourceNames,
    auditLog,
    archive,
    holdingLocation,
  };
}

/** Null if the audit log is off. */
function openAudit({ AUDIT_LOG: path }: Config, metrics: Metrics, logger: Logger): AuditLog | null {
  if (path === undefined) return null;
  try {
    return openAuditLog(path, metrics, logger);
  } catch (error) {
    throw new ConfigError(`AUDIT_LOG cannot be written: ${(error as NodeJS.ErrnoException).code ?? 'unknown error'}`);
  }
}
