// Starts the erasure of old events for the sources with `forgetAfter`.
import type { EventEmitter } from 'node:events';
import { erasureLate } from '../features/erasure/retention/problems.ts';
import { Retention, type RetentionDeps } from '../features/erasure/retention/retention.ts';
import type { Rule } from '../features/erasure/retention/schedule.ts';
import { formatItemId } from '../model/log-id.ts';
import { inSpace } from '../model/space.ts';
import type { AuditLog } from '../lib/observability/audit-log.ts';
import type { Logger } from '../lib/observability/logger.ts';
import type { Readiness } from '../lib/observability/readiness.ts';
import { PollLoop } from '../lib/poll-loop.ts';
import type { Source } from '../features/sources/source.ts';
import type { SourceRetention } from '../features/erasure/retention/ports.ts';
import type { BothOrigins } from './both-origins.ts';

const ROUND_MS = 60_000;
const START_MS = 1_000;

const FILE_INVALID = 'The changed sources file is invalid, and may be meant to stop the erasure. Correct the file.';
const SHARED_NAME = 'An API client has the same name, and its items would be erased too. Rename one of the two.';

type Needs = Pick<RetentionDeps, 'store' | 'deliveries' | 'subscriptions'> & {
  readonly sources: Pick<BothOrigins<Source>, 'entries' | 'written' | 'isFileInvalid'>;
  /** Resolves when the newest stored sources are in force. */
  readonly refreshSetup: () => Promise<void>;
  /** Emits `change` when other sources may be in force. */
  readonly changes: EventEmitter;
  /** The clients of the API keys, with their spaces. */
  readonly clients: () => ReadonlySet<string>;
  readonly contentRetentionMs: number | null;
  readonly readiness: Pick<Readiness, 'canServe' | 'hasStarted'>;
  readonly auditLog: AuditLog | null;
  readonly logger: Logger;
};

/** Without a source that has `forgetAfter`, it reads the schedule once, and then leaves Redis alone. */
export function openRetention(needs: Needs): SourceRetention & { readonly job: Retention; readonly stop: () => void } {
  const { sources, changes, clients, readiness, auditLog, logger } = needs;
  const whySuspended = ({ space, name }: Source): string | null => {
    if (sources.isFileInvalid() && sources.written().has(name)) return FILE_INVALID;
    return clients().has(inSpace(space, name)) ? SHARED_NAME : null;
  };
  const asking = (): Source[] => [...sources.entries().values()].filter(({ forgetAfterMs }) => forgetAfterMs !== null);

  async function rules(): Promise<Rule[]> {
    await needs.refreshSetup();
    return asking()
      .filter((source) => whySuspended(source) === null)
      .map(({ space, name, forgetAfterMs }) => ({ source: inSpace(space, name), periodMs: forgetAfterMs as number }));
  }

  const job = new Retention({
    ...needs,
    rules,
    dateMs: () => Date.now(),
    erased(position, source) {
      const itemId = formatItemId(position);
      auditLog?.record({ event: 'erase', outcome: 'erased', requestId: 'forgetAfter', address: '', source, itemId });
    },
    announced: ({ name, text }) => logger.warn({ source: name }, text),
    failed: ({ message }) =>
      logger.warn({ reason: message }, 'forgetAfter cannot work now, and is tried again in a minute'),
  });
  const isNeeded = (): boolean => readiness.canServe && (!job.isIdle || asking().length > 0);
  const rounds: PollLoop = new PollLoop(async () => {
    if (!readiness.hasStarted) return START_MS;
    if (!isNeeded()) return ROUND_MS;
    await job.round();
    void looks.now();
    // Random, so that another instance gets the turn if this one cannot work.
    return ROUND_MS * (0.5 + Math.random());
  }, ROUND_MS);
  // Apart from the rounds, because one of those can take hours.
  const looks = new PollLoop(async () => void (isNeeded() && (await job.lookAtSubscriptions())), ROUND_MS);
  changes.on('change', () => void rounds.now());

  return {
    job,
    contentRetentionMs: needs.contentRetentionMs,
    nextErasureMs: ({ space, name }) => job.planOf(inSpace(space, name))?.dueMs ?? null,
    problemsOf(source) {
      if (source.forgetAfterMs === null) return [];
      const [name, why] = [inSpace(source.space, source.name), whySuspended(source)];
      return why === null ? job.problemsOf(name) : [erasureLate(name, why)];
    },
    stop() {
      rounds.close();
      looks.close();
      job.stop();
    },
  };
}
