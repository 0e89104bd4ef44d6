// Checks the store every second, so that /readyz can respond at once.
import type { OpenStore, StoreProblem } from '../items/ports.ts';
import type { Logger } from '../observability/logger.ts';
import type { Readiness } from '../observability/readiness.ts';
import { PollLoop } from '../poll-loop.ts';

const INTERVAL_MS = 1_000;

/**
 * Updates `readiness` until the returned function is called, and logs each setup problem once. The process becomes ready when
 * neither `checkDataVersion` nor `beforeReady` returns a reason against it. `onMismatch` gets such a reason. `impairment` returns
 * why subscriptions do not work.
 */
export function watchStore(
  store: Pick<OpenStore, 'ping' | 'checkDataVersion' | 'checks'>,
  readiness: Readiness,
  logger: Logger,
  onMismatch: (detail: string) => void,
  beforeReady: () => Promise<string | null> = async () => null,
  impairment: () => Promise<StoreProblem | null> = async () => null,
): () => void {
  let logged: ReadonlySet<string> = new Set();

  async function checkData(): Promise<void> {
    const mismatch = (await store.checkDataVersion()) ?? (readiness.hasStarted ? null : await beforeReady());
    if (mismatch !== null) {
      polls.close();
      onMismatch(mismatch);
      return;
    }
    // Before the start, so that the process is not ready for a moment. Without a response, the last result stays.
    await checkImpairment().catch(() => {});
    if (!readiness.hasStarted) {
      readiness.started();
      logger.info('ready');
    }
  }

  async function checkImpairment(): Promise<void> {
    const problem = await impairment();
    if (problem !== null && problem.text !== readiness.impairments[0]?.text)
      logger.error({ kind: problem.kind }, problem.text);
    readiness.impairments = problem === null ? [] : [problem];
  }

  const polls: PollLoop = new PollLoop(async () => {
    const isReachable = await store.ping();
    readiness.storeResponded(isReachable);
    const { obstacles, problems } = store.checks;
    readiness.obstructedBy(obstacles ?? []);
    for (const { kind, effect, text } of problems) {
      if (!logged.has(text)) logger[effect === 'warns' ? 'warn' : 'error']({ kind }, text);
    }
    logged = new Set(problems.map(({ text }) => text));
    if (isReachable) await checkData().catch(() => {});
    // Check more often during the start.
    return readiness.hasStarted || readiness.passiveBecause !== null ? INTERVAL_MS : INTERVAL_MS / 10;
  }, INTERVAL_MS);
  return () => polls.close();
}
