// Composition root of the small deployment: starts the three roles as their own processes would, and stops them in reverse order.
import { type ArchiverOptions, startArchiver } from '../archiver/archiver-runtime.ts';
import { LIMITS } from '../archiver/context.ts';
import type { Logger } from '../lib/observability/logger.ts';
import type { Running } from '../app/entry.ts';
import { start } from '../app/runtime.ts';
import { startPush } from '../push/push-runtime.ts';
import type { SmallConfig } from './small-config.ts';

/** A segment is built in memory, and in the thread that answers requests. */
const SEGMENT_BYTES = 4 * 1024 * 1024;

/** Resolves when all roles listen. The address is that of the instance. */
export async function startSmall(
  config: SmallConfig,
  version: string,
  logger: Logger,
  onFatal: (error: Error) => void,
  archiverOptions: ArchiverOptions,
): Promise<Running> {
  await using undo = new AsyncDisposableStack();
  const keep = <T extends Running>(running: T): T => undo.adopt(running, () => running.close());
  // It stops last, so that its last journal file has every item.
  if (config.archiver !== null) {
    const options = { limits: { ...LIMITS, segmentBytes: SEGMENT_BYTES }, ...archiverOptions };
    keep(await startArchiver(config.archiver, version, logger.child({ role: 'archiver' }), options));
  }
  const instance = keep(await start(config.instance, version, logger, onFatal));
  keep(await startPush(config.push, version, logger.child({ role: 'push' }), instance.localPull));
  const roles = undo.move();
  return { ...instance, close: () => roles.disposeAsync() };
}
