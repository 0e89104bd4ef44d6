// Faults of Sentinels and the keeper.
import type { Chaos } from '../faults/chaos.ts';
import { fact, failover, type Scenario, unconfirmed } from './scenario.ts';

const NOBODY_PROMOTED = 'a dead master without a failover';

export const SENTINELS: readonly Scenario[] = [
  {
    name: 'sentinel-kill',
    needs: ['sentinels'],
    what: 'a Sentinel kill -9, then the master',
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      const sentinel = chaos.dice.pick(chaos.sentinels);
      await chaos.kill(sentinel);
      await killMaster(chaos);
      await chaos.start(sentinel);
    },
  },
  {
    name: 'sentinel-pause',
    needs: ['sentinels'],
    what: 'the first Sentinel in the list paused, then the master killed',
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      const first = chaos.sentinels.slice(0, 1);
      chaos.pause(...first);
      await killMaster(chaos);
      chaos.resume(...first);
    },
  },
  {
    name: 'sentinel-majority-gone',
    needs: ['sentinels'],
    what: 'two of three Sentinels and the master killed: no failover until the Sentinels are back',
    mustSee: [fact(NOBODY_PROMOTED), unconfirmed],
    async run(chaos) {
      const master = await chaos.master();
      const [left, ...gone] = chaos.dice.deal(chaos.sentinels);
      await chaos.kill(...gone);
      await chaos.kill(master);
      await chaos.rest(6_000);
      const named = (await chaos.ask(left, 'SENTINEL', 'GET-MASTER-ADDR-BY-NAME', chaos.set.masterName)) as string[];
      if (named.join(':') === master.address) chaos.fact(NOBODY_PROMOTED);
      await chaos.start(...gone, master);
    },
  },
  {
    name: 'sentinels-late',
    needs: ['sentinels'],
    what: 'all Sentinels paused for 20 s, in which the master dies for good',
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      const master = await chaos.master();
      chaos.pause(...chaos.sentinels);
      await chaos.kill(master);
      await chaos.rest(20_000);
      chaos.resume(...chaos.sentinels);
      await chaos.failedOver(master, 120_000);
      await chaos.savedMore(200);
      await chaos.start(master);
    },
  },
  {
    name: 'keeper-kill',
    what: 'all keepers killed, and saves go on; then the master killed, and saves wait until a keeper is back',
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      await chaos.kill(...chaos.keepers);
      await killMasterWithoutKeepers(chaos, () => chaos.start(...chaos.keepers));
    },
  },
  {
    name: 'keeper-pause',
    what: 'all keepers paused during a failover and the return of the former master',
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      chaos.pause(...chaos.keepers);
      await killMasterWithoutKeepers(chaos, async () => chaos.resume(...chaos.keepers));
    },
  },
];

async function killMasterWithoutKeepers(chaos: Chaos, bringBack: () => Promise<void>): Promise<void> {
  await chaos.savedMore(200);
  const master = await chaos.master();
  await chaos.kill(master);
  await chaos.failedOver(master);
  await chaos.start(master);
  await chaos.rest(5_000);
  await bringBack();
  await chaos.savedMore(200, 30_000, chaos.shard);
}

async function killMaster(chaos: Chaos): Promise<void> {
  const master = await chaos.master();
  await chaos.kill(master);
  await chaos.failedOver(master);
  await chaos.savedMore(200);
  await chaos.start(master);
}
