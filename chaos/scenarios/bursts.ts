// One source sends twice as much as the instances can take, while the master dies.
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../../stack/wait.ts';
import type { Outcome } from '../journal/attempt.ts';
import { LOUD_COST_MS } from '../journal/webhooks.ts';
import { fact, failover, held, type Scenario } from './scenario.ts';

const REFUSED = 'webhooks of the loud source that got 503 overloaded';
export const QUIET_FAILED = 'webhooks of the quiet sources got no 2xx';
/** The quiet sources are GitHub's, which then counts a webhook as failed, and never retries. */
const GIVE_UP_MS = 10_000;

const isRefusal = (outcome: Outcome): boolean => outcome.kind === 'refused' && outcome.code === 'overloaded';

export const BURST: Scenario = {
  name: 'burst-master-kill',
  what: 'master kill -9 while one source sends twice the capacity',
  holds: 'folder',
  mustSee: [held, failover, fact(REFUSED)],
  async run(chaos) {
    const perMs = (2 * chaos.instances.length) / LOUD_COST_MS;
    const outcomes: Outcome[] = [];
    const end = new AbortController();
    const burst = async (): Promise<void> => {
      const sent: Promise<unknown>[] = [];
      for (const startedMs = performance.now(); !end.signal.aborted; await sleep(10)) {
        const due = Math.min(sent.length + 50, (performance.now() - startedMs) * perMs);
        while (sent.length < due) sent.push(chaos.sender.send('loud').then((outcome) => outcomes.push(outcome)));
      }
      await Promise.all(sent);
    };
    chaos.fault(`a source sends ${Math.round(1_000 * perMs)} webhooks a second`);
    const bursting = burst();
    try {
      await waitFor(() => outcomes.some(isRefusal), { timeoutMs: 30_000, what: 'nothing was refused' });
      chaos.fact(REFUSED);
      await chaos.savedMore(100);
      const master = await chaos.master();
      await chaos.kill(master);
      await chaos.failedOver(master);
      await chaos.savedMore(100);
    } finally {
      end.abort();
      await bursting;
    }
    const { failed, longestWaitMs } = chaos.sender.stats;
    if (failed > 0) chaos.wrongs.push(`${failed} ${QUIET_FAILED}`);
    if (longestWaitMs > GIVE_UP_MS)
      chaos.wrongs.push(`a webhook of a quiet source waited ${Math.round(longestWaitMs)} ms for its response`);
  },
};
