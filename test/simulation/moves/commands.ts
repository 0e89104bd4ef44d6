// How a node of the model responds to the commands of a move. Those with keys go to the real Redis.
import { slotOf } from '../../../src/redis/masters/cluster-nodes.ts';
import { IF_LATEST_EPOCH } from '../../../src/operator/reshard/hand-over.ts';
import type { Command } from '../../../src/operator/reshard/node-connection.ts';
import { wallMs } from '../virtual-time.ts';
import type { Cluster, Node, Session } from './cluster.ts';

/** As in the reply of a pipeline of ioredis. */
export type Result = [error: Error | null, reply: unknown];

const SLOT = slotOf(0);

const replyError = (text: string): Error => Object.assign(new Error(text), { name: 'ReplyError' });

/** The reply to `CLUSTER NODES`. Each shard also has the slot with its number. */
export function nodesSeenBy(self: Node, { nodes }: Cluster): string {
  const lines = nodes.map((node) => {
    const { id, address, shard, isMaster } = node;
    const flags = [node === self && 'myself', isMaster ? 'master' : 'slave', node.state === 'dead' && 'fail'];
    const slots = [
      ...(shard.master === node ? [shard.number] : []),
      ...(isMaster && self.owner === node ? [SLOT] : []),
      ...(node === self && self.isImporting ? [`[${SLOT}-<-${self.owner.id}]`] : []),
    ];
    const start = [id, `${address}@16379`, flags.filter(Boolean).join(), isMaster ? '-' : shard.master.id];
    const epoch = node === self.owner && node !== self ? self.ownerEpoch : node.configEpoch;
    return [...start, 0, 0, epoch, 'connected', ...slots].join(' ');
  });
  return lines.join('\n');
}

export function roleOf({ isMaster, offset, shard: { replica, lagsAt } }: Node): unknown[] {
  if (!isMaster) return ['slave'];
  return ['master', offset, replica === null ? [] : [[...replica.address.split(':'), String(lagsAt ?? offset)]]];
}

export class Commands {
  readonly #cluster: Cluster;
  readonly #node: Node;
  readonly #session: Session;
  /** Between MULTI and EXEC. */
  #queued: Command[] | null = null;

  constructor(cluster: Cluster, node: Node, session: Session) {
    this.#cluster = cluster;
    this.#node = node;
    this.#session = session;
  }

  /** No other client comes between them. */
  run(commands: readonly Command[], isBinary: boolean): Promise<Result[]> {
    const runOne = async (command: Command): Promise<Result> => {
      try {
        return [null, await this.#run(command, isBinary)];
      } catch (error) {
        return [error as Error, null];
      }
    };
    return Promise.all(commands.map(runOne));
  }

  #run(command: Command, isBinary: boolean): unknown {
    const [node, session] = [this.#node, this.#session];
    if (session.isKilled) throw new Error('Connection is closed.');
    const [name, ...args] = [command[0].toUpperCase(), ...command.slice(1, 5).map(String)] as [string, ...string[]];
    const { isAsking } = session;
    session.isAsking = name === 'ASKING';
    if (this.#queued !== null && name !== 'EXEC') return this.#queued.push(command) && 'QUEUED';
    if (args[0] === IF_LATEST_EPOCH) {
      if (!node.hasLatestEpoch) return 0;
      return Promise.all(args.slice(2).map((words) => this.#runCluster(JSON.parse(words) as string[]))).then(() => 1);
    }
    switch (name) {
      case 'ASKING':
      case 'PING':
        return 'OK';
      case 'MULTI':
        this.#queued = [];
        return 'OK';
      case 'EXEC':
        return this.#exec();
      case 'CLUSTER':
        return this.#runCluster(args);
      case 'CLIENT':
        return this.#runClient(args);
      case 'INFO':
        return `role:${node.isMaster ? 'master' : 'slave'}\r\nmaster_replid:${node.shard.master.id}\r\n`;
      case 'ROLE':
        return roleOf(node);
      case 'WAIT':
        return Number(node.canConfirm);
      case 'TIME':
        return [Math.floor(wallMs() / 1_000), 0];
      case 'KEYS':
        return node.data.keys(args[0]);
    }
    if (!node.claims && !(node.isImporting && isAsking)) throw replyError(`MOVED ${SLOT} ${node.owner.address}`);
    node.offset++;
    if (name !== 'WATCH') return node.data.run(command, isBinary);
    session.watched = { key: String(args[0]), expiry: node.data.expiryOf(String(args[0])) };
    return 'OK';
  }

  #exec(): unknown {
    const [queued, { watched }] = [this.#queued ?? [], this.#session];
    [this.#queued, this.#session.watched] = [null, null];
    if (watched !== null && this.#node.data.expiryOf(watched.key) !== watched.expiry) return null;
    return Promise.all(queued.map(async (command) => this.#run(command, false)));
  }

  #runClient([verb, name = '', id]: readonly string[]): unknown {
    const { sessions } = this.#node;
    if (verb === 'SETNAME') return (this.#session.name = name) && 'OK';
    if (verb === 'LIST') return Array.from(sessions, (one) => `id=${one.id} addr=? name=${one.name} db=0`).join('\n');
    const killed = sessions.values().find((one) => one !== this.#session && String(one.id) === id);
    if (killed === undefined) return 0;
    killed.isKilled = true;
    return Number(sessions.delete(killed));
  }

  #runCluster([verb = '', , state, id]: readonly string[]): unknown {
    const node = this.#node;
    switch (verb) {
      case 'MYID':
        return node.id;
      case 'NODES':
        return nodesSeenBy(node, this.#cluster);
      case 'INFO':
        return `cluster_current_epoch:${node.currentEpoch}\r\ncluster_my_epoch:${node.configEpoch}\r\n`;
      case 'FAILOVER':
        if (node.isMaster) throw replyError('ERR You should send CLUSTER FAILOVER to a replica');
        this.#cluster.switchOver(node);
        return 'OK';
      case 'BUMPEPOCH':
        return `${this.#cluster.bumpEpoch(node) ? 'BUMPED' : 'STILL'} ${node.configEpoch}`;
      case 'GETKEYSINSLOT':
        return node.data.keys();
      case 'COUNTKEYSINSLOT':
        return node.data.keys().then(({ length }) => length);
      case 'SETSLOT':
        if (!node.isMaster) throw replyError('ERR Please use SETSLOT only with masters.');
        if (state === 'NODE' && id === node.id) return this.#cluster.take(node).then(() => 'OK');
        if (state === 'NODE') break;
        if (state === 'IMPORTING' && node.claims) throw replyError(`ERR I'm already the owner of hash slot ${SLOT}`);
        node.isImporting = state === 'IMPORTING';
        return 'OK';
    }
    throw new TypeError(`the model lacks CLUSTER ${verb} ${state}`);
  }
}
