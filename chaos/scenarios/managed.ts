// Failovers at an imitated provider of managed Redis. It always promotes the replica that has the least.
import type { RedisNode } from '../../stack/redis-node.ts';
import type { Chaos } from '../faults/chaos.ts';
import { failover, reconnect, type Scenario, unconfirmed } from './scenario.ts';

const TWO_REPLICAS = { replicas: 2 };
/** Long enough for many saves, if the service did not wait. */
const BEHIND_MS = 3_000;
/** Longer than the time after which a replica counts as replaced. */
const LONG_AWAY_MS = 40_000;

function lag(chaos: Chaos): RedisNode {
  const replica = chaos.dice.pick(chaos.provider.replicas);
  chaos.fault(`nothing reaches ${replica.name}`);
  chaos.provider.linkOf(replica).hold();
  return replica;
}

function dropOut(chaos: Chaos, replica = chaos.dice.pick(chaos.provider.replicas)): RedisNode {
  chaos.fault(`${replica.name} drops out`);
  chaos.provider.linkOf(replica).reset(null);
  return replica;
}

/** Kills the master and promotes this replica. The others follow it, and lose what it lacks. */
async function failOverTo(chaos: Chaos, replica: RedisNode): Promise<void> {
  const { provider } = chaos;
  await chaos.rest(BEHIND_MS);
  await chaos.kill(provider.master);
  await provider.promote(replica);
  for (const other of provider.replicas) if (other.running) await provider.attach(other);
  await chaos.savedMore(100);
}

export const MANAGED: readonly Scenario[] = [
  {
    name: 'managed-lagging',
    what: 'a provider promotes the replica that lags',
    plan: TWO_REPLICAS,
    mustSee: [failover, unconfirmed],
    run: (chaos) => failOverTo(chaos, lag(chaos)),
  },
  {
    name: 'managed-dropped',
    what: 'a provider promotes a replica that has just dropped out',
    plan: TWO_REPLICAS,
    mustSee: [failover, unconfirmed],
    run: (chaos) => failOverTo(chaos, dropOut(chaos)),
  },
  {
    name: 'managed-new-instances',
    what: 'all instances start while a replica is away, which the provider then promotes',
    plan: TWO_REPLICAS,
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      await chaos.kill(...chaos.instances);
      const replica = dropOut(chaos);
      await chaos.start(...chaos.instances);
      await Promise.any(chaos.instances.map((instance) => instance.ready()));
      await failOverTo(chaos, replica);
    },
  },
  {
    name: 'managed-switchover',
    what: 'a provider moves the address, and the former master lives on as a replica',
    plan: TWO_REPLICAS,
    mustSee: [failover, reconnect],
    async run(chaos) {
      const replica = chaos.dice.pick(chaos.provider.replicas);
      chaos.fault(`switch over to ${replica.name}`);
      await chaos.provider.promote(replica);
      await chaos.provider.settled();
      await chaos.savedMore(100);
    },
  },
  {
    name: 'managed-two-masters',
    what: 'a provider replaces a master that is cut off from its replicas, and still has its clients',
    plan: TWO_REPLICAS,
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      const [promoted, other] = chaos.provider.replicas.map((replica) => dropOut(chaos, replica));
      await chaos.rest(BEHIND_MS);
      await chaos.provider.promote(promoted as RedisNode);
      await chaos.provider.attach(other as RedisNode);
      await chaos.savedMore(100);
    },
  },
  {
    name: 'managed-replica-gone',
    what: 'a provider promotes a replica that has been away for 40 s',
    plan: TWO_REPLICAS,
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      const replica = dropOut(chaos);
      await chaos.rest(LONG_AWAY_MS);
      await failOverTo(chaos, replica);
    },
  },
  {
    name: 'managed-no-replica',
    what: 'a provider promotes the only replica, which lags; later the same with the replica that replaces it',
    plan: { replicas: 1 },
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      await failOverTo(chaos, lag(chaos));
      await chaos.start(...chaos.provider.replicas);
      await chaos.provider.settled();
      await failOverTo(chaos, lag(chaos));
    },
  },
  {
    name: 'managed-hidden',
    what: 'a provider that refuses INFO promotes the replica that lags',
    plan: { replicas: 2, refuses: ['info'] },
    mustSee: [failover, unconfirmed],
    async run(chaos) {
      const { provider } = chaos;
      const [former, replica] = [provider.master, lag(chaos)];
      await chaos.rest(BEHIND_MS);
      await chaos.kill(former);
      await provider.promote(replica);
      // Without INFO, a failover looks like a missing replica, so saves wait for all of them.
      await chaos.start(former);
      await provider.settled();
      await chaos.savedMore(100);
    },
  },
];
