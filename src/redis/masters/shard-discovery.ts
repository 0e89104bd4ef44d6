// Finds the shards of a Redis Cluster, and what their masters report about each. No I/O.
import { type ClusterNode, hasSlot } from './cluster-nodes.ts';
import { namedByMajority, type ElectorAnswer } from './shard-view.ts';
import type { Election } from './watched-shard.ts';

/** CLUSTER NODES of one node. */
export type NodeReport = readonly ClusterNode[];

/**
 * A shard is a master that owns slots, with its replicas. It is named after the smallest address among its first nodes,
 * and keeps its name through failovers. Masters with slots elect the next master of a shard, so their reports take the
 * place of those of Sentinels.
 */
export class ShardDiscovery {
  /** The shard of each node by id. A former master stays in its shard, even while it has neither slots nor a master. */
  readonly #shardOf = new Map<string, string>();
  #names: ReadonlySet<string> = new Set();

  /** Adds a poll: the reports of all nodes that responded. Also returns whether most masters with slots did. */
  update(reports: readonly NodeReport[]): Omit<Election, 'roleOf'> & { readonly hasMajority: boolean } {
    const masters = reports
      .filter((report) => ownsSlots(selfIn(report)))
      .toSorted((a, b) => selfIn(a).epoch - selfIn(b).epoch);
    for (const report of masters) this.#assign(report);
    // The report of the replica itself counts most.
    for (const report of reports) this.#join(selfIn(report));
    // The master with the latest epoch counts, because a former one that was paused still reports that it is master.
    const byName = new Map(masters.map((report) => [this.#nameOf(selfIn(report)), report]));
    const listed = new Set([...byName.values()].flatMap((report) => report.filter(ownsSlots).map(this.#nameOf)));
    // Too few reports to remove a shard.
    const hasMajority = byName.size * 2 > this.#names.size;
    this.#names = hasMajority ? listed : this.#names.union(listed);
    const barred = new Set(reports.map(selfIn).flatMap(({ id, isBarred }) => (isBarred ? [id] : [])));
    const askAll = <T>(read: (report: NodeReport) => T | null): Map<string, T | null> =>
      new Map([...this.#names].map((elector) => [elector, read(byName.get(elector) ?? [])]));
    return {
      shards: new Map(
        [...this.#names].map((name) => [name, askAll((report) => this.#answerAbout(name, report, barred))]),
      ),
      hasMajority,
      ownerOf: (slot) => {
        const owner = namedByMajority(askAll((report) => this.#ownerIn(report, slot)));
        // Only the owner itself knows if it gave up the slot (CLUSTER DELSLOTS).
        const report = byName.get(owner ?? '');
        return report === undefined || this.#ownerIn(report, slot)?.master === owner ? owner : null;
      },
    };
  }

  readonly #nameOf = ({ id }: ClusterNode): string => this.#shardOf.get(id) as string;

  /** Finds the shard of each master with slots in this report, and of its replicas. */
  #assign(report: NodeReport): void {
    const taken = new Set<string>();
    const others: ClusterNode[] = [];
    // If a replica became a master with its own slots, the one with more slots keeps the name.
    for (const owner of report.filter(ownsSlots).toSorted((a, b) => slotCount(b) - slotCount(a))) {
      const name = this.#shardOf.get(owner.id);
      if (name === undefined || taken.has(name)) others.push(owner);
      else taken.add(name);
    }
    for (const owner of others) {
      const nodes = [owner, ...report.filter(({ masterId }) => masterId === owner.id)];
      const known = nodes.map(({ id }) => this.#shardOf.get(id));
      const name = known.find((shard) => shard !== undefined && !taken.has(shard)) ?? this.#newName(nodes);
      taken.add(name);
      this.#shardOf.set(owner.id, name);
    }
    for (const node of report) if (!this.#shardOf.has(node.id)) this.#join(node);
  }

  #join({ id, masterId }: ClusterNode): void {
    const shard = masterId === null ? undefined : this.#shardOf.get(masterId);
    if (shard !== undefined) this.#shardOf.set(id, shard);
  }

  #newName(nodes: readonly ClusterNode[]): string {
    const used = new Set(this.#shardOf.values());
    const addresses = nodes.map(({ address, id }) => address ?? id).toSorted();
    // The id, if other shards already have all these addresses as names.
    return addresses.find((address) => !used.has(address)) ?? (nodes[0]?.id as string);
  }

  #answerAbout(shard: string, report: NodeReport, barred: ReadonlySet<string>): ElectorAnswer | null {
    const owner = report.find((node) => ownsSlots(node) && this.#shardOf.get(node.id) === shard);
    // The address of a master is unknown after it restarted without its data, until it is replaced.
    if (owner === undefined || owner.address === null) return null;
    const nodes = report.filter(({ id, masterId }) => masterId === owner.id || this.#shardOf.get(id) === shard);
    return {
      master: owner.address,
      nodes: new Map(
        nodes.flatMap(({ id, address, isDown }) => {
          const priority = id === owner.id ? null : barred.has(id) ? 0 : 100;
          return address === null ? [] : [[address, { isDown, priority, infoAgeMs: 0 }]];
        }),
      ),
      isFailingOver: owner.isDown,
      isInTilt: false,
    };
  }

  #ownerIn(report: NodeReport, slot: number): { readonly master: string } | null {
    const owner = report.find((node) => hasSlot(node, slot));
    const master = owner === undefined ? undefined : this.#shardOf.get(owner.id);
    return master === undefined ? null : { master };
  }
}

const selfIn = (report: NodeReport): ClusterNode => report.find(({ isMyself }) => isMyself) as ClusterNode;
const ownsSlots = ({ slots }: ClusterNode): boolean => slots.length > 0;
const slotCount = ({ slots }: ClusterNode): number =>
  slots.reduce((count, [first, last]) => count + last - first + 1, 0);
