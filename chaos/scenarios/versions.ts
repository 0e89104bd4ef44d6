// Faults while consumers copy objects whose versions were saved in random order.
import { burst, failover, outdated, type Scenario, timedPause, unconfirmed } from './scenario.ts';

export const VERSIONS: readonly Scenario[] = [
  {
    name: 'shuffled-versions',
    what: 'instances and then the master kill -9, twice, while consumers copy shuffled bursts of versions',
    needs: ['sentinels'],
    shuffles: true,
    mustSee: [failover, unconfirmed, outdated, burst, timedPause],
    async run(chaos) {
      for (let i = 0; i < 2; i++) {
        const instance = chaos.dice.pick(chaos.instances);
        await chaos.kill(instance);
        await chaos.savedMore(50);
        await chaos.start(instance);
        const master = await chaos.master();
        await chaos.kill(master);
        await chaos.failedOver(master);
        await chaos.savedMore(100);
        await chaos.recover();
        // A node that has just returned cannot be promoted yet.
        await chaos.settled();
      }
    },
  },
];
