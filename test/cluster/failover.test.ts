// One real failover under load, judged by the checker of the chaos suite. `npm run chaos` has all other faults.
import { expect, test } from 'vitest';
import { newDeliveryJournal, subscriptionsOf } from '../../chaos/journal/delivery-journal.ts';
import { renderFindings } from '../../chaos/check/findings.ts';
import { Journal } from '../../chaos/journal/journal.ts';
import { failover, type Scenario } from '../../chaos/scenarios/scenario.ts';
import { System } from '../../chaos/system/system.ts';
import { runTrial } from '../../chaos/suite/trial.ts';
import { LONGEST_MS } from '../../stack/wait.ts';
import { opened } from '../support/ending.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const REQUESTS_PER_SECOND = 100;
const SAVES_ON_NEW_MASTER = 100;

/** Like `master-kill`, with waits that a busy machine does not exceed. */
const MASTER_KILL: Scenario = {
  name: 'master-kill',
  what: 'master kill -9, back as a replica',
  mustSee: [failover],
  async run(chaos) {
    // After a slow start, no replica may be ready for a promotion yet.
    await chaos.settled();
    const master = await chaos.set.masterNode();
    await chaos.kill(master);
    await chaos.failedOver(master, LONGEST_MS);
    await chaos.savedMore(SAVES_ON_NEW_MASTER, LONGEST_MS);
    await chaos.start(master);
  },
};

test(
  'when the master is killed, no item is lost or doubled, and consumers get each, in order',
  { timeout: 900_000 },
  async ({ signal }) => {
    const story: string[] = [];
    const say = (line: string): void => void story.push(line);
    const system = await opened(
      System.start({ dir: temporaryFolder('failover'), shards: 1, downAfterMs: 5_000, say, signal }),
    );
    const deliveries = newDeliveryJournal(subscriptionsOf(1), system.endpoint.items);
    const options = { system, journal: new Journal(), deliveries, seed: 1, rate: REQUESTS_PER_SECOND, say };
    const { verdict, why, findings } = await runTrial(MASTER_KILL, { ...options, recoveryMs: LONGEST_MS });

    const report = [...story, findings === null ? '' : renderFindings(findings)].join('\n');
    expect({ verdict, why }, report).toEqual({ verdict: 'green', why: [] });
    // The checker had something to check.
    expect(findings?.totals.duplicates).toBeGreaterThan(0);
    expect(findings?.totals.comparedBodies).toBeGreaterThan(0);
    for (const seen of [...deliveries.seen.values(), deliveries.pushed]) expect(seen.size).toBeGreaterThan(0);
  },
);
