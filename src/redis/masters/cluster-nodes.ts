// The slots of a Redis Cluster, and the reply of CLUSTER NODES (Redis 7.0 to 8.x, Valkey 8). No I/O.

/** What a node reports about itself or another node. */
export type ClusterNode = {
  readonly id: string;
  /** `host:port`, as ROLE writes it; null while the cluster does not know it. */
  readonly address: string | null;
  /** Whether the node reports itself. */
  readonly isMyself: boolean;
  /** The id of its master; null for a master. */
  readonly masterId: string | null;
  /** Whether the reporting node misses it (`fail?`), or a majority of the masters does (`fail`). */
  readonly isDown: boolean;
  /** Whether it may not be promoted: `cluster-replica-no-failover`. */
  readonly isBarred: boolean;
  /** The latest claim to a slot wins. Only of masters. */
  readonly epoch: number;
  /** The first and last slot of each range. A slot that is being moved belongs to its former master. */
  readonly slots: readonly (readonly [first: number, last: number])[];
};

/**
 * Reads `id ip:port@busPort[,name…] flags master pingSent pongReceived epoch link [slots…]`, one line for each node
 * (redis.io/commands/cluster-nodes). Leaves out nodes that have not joined yet.
 */
export function parseClusterNodes(reply: string): ClusterNode[] {
  return reply
    .trim()
    .split('\n')
    .map((line) => line.trim().split(' '))
    .filter(([, , flags = 'handshake']) => !flags.split(',').includes('handshake'))
    .map(([id = '', announced = '', flags = '', master = '-', , , epoch, , ...slots]) => {
      const has = new Set(flags.split(','));
      return {
        id,
        // A node does not know its own address before it has met another one.
        address: has.has('noaddr') || /^:\d/.test(announced) ? null : announced.slice(0, announced.indexOf('@')),
        isMyself: has.has('myself'),
        masterId: master === '-' ? null : master,
        isDown: has.has('fail') || has.has('fail?'),
        isBarred: has.has('nofailover'),
        epoch: Number(epoch),
        // In brackets are slots that are being moved.
        slots: slots.filter((range) => !range.startsWith('[')).map(rangeOf),
      };
    });
}

export const hasSlot = ({ slots }: ClusterNode, slot: number): boolean =>
  slots.some(([first, last]) => first <= slot && slot <= last);

function rangeOf(text: string): [number, number] {
  const [first = 0, last = first] = text.split('-').map(Number);
  return [first, last];
}

/** The number of hash slots of a Redis Cluster. */
export const SLOTS = 16_384;

/** The slot of all keys with the hash tag `{partition}`: CRC16 (XMODEM) of the tag (redis.io/docs/reference/cluster-spec). */
export function slotOf(partition: number): number {
  let crc = 0;
  for (const byte of Buffer.from(String(partition))) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 0x8000) === 0 ? crc << 1 : (crc << 1) ^ 0x1021;
    crc &= 0xffff;
  }
  return crc % SLOTS;
}
