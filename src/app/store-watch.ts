// Checks the store every second, so that /readyz can respond at once.
import type { OpenStore } from '../model/ports.ts';
import type { Logger } from '../lib/observability/logger.ts';
import type { Readiness } from '../lib/observability/readiness.ts';
import { PollLoop } from '../lib/poll-loop.ts';
import type { Findings } from './findings.ts';

const INTERVAL_MS = 1_000;

/**
 * Updates `readiness` until the returned function is called, and has `findings` log what is new. The process becomes ready when
 * neither `checkDataVersion` nor `beforeReady` returns a reason against it. `onMismatch` gets such a reason.
 */
export function watchStore(
  store: Pick<OpenStore, 'ping' | 'checkDataVersion' | 'checks'>,
  readiness: Readiness,
  { logger, findings }: { readonly logger: Logger; readonly findings: Pick<Findings, 'logNew'> },
  onMismatch: (detail: string) => void,
  beforeReady: () => Promise<string | null> = async () => null,
): () => void {
  async function checkData(): Promise<void> {
    const mismatch = (await store.checkDataVersion()) ?? (readiness.hasStarted ? null : await beforeReady());
    if (mismatch !== null) {
      polls.close();
      onMismatch(mismatch);
      return;
    }
    if (!readiness.hasStarted) {
      readiness.started();
      logger.info('ready');
    }
  }

  const polls: PollLoop = new PollLoop(async () => {
    const isReachable = await store.ping();
    readiness.storeResponded(isReachable);
    readiness.obstructedBy(store.checks.obstacles ?? []);
    findings.logNew();
    if (isReachable) await checkData().catch(() => {});
    // Check more often during the start.
    return readiness.hasStarted || readiness.passiveBecause !== null ? INTERVAL_MS : INTERVAL_MS / 10;
  }, INTERVAL_MS);
  return () => polls.close();
}
