// Cuts between addresses of a private network. Packets are dropped silently.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

const run = promisify(execFile);
/** Replicas send something to their master every second. */
const RESET_MS = 1_500;

/** Anything with an address: a Redis node, a Sentinel, an instance. */
export type Host = { readonly host: string };

/** The packet filter of the namespace that this process runs in. */
export class Network {
  /** Drops all packets between two sides. */
  async cut(a: readonly Host[], b: readonly Host[]): Promise<void> {
    await this.#add([...pairs(a, b), ...pairs(b, a)], 'DROP');
  }

  /** Drops packets from `from` to `to`, or to this port only. The other direction works. */
  async cutOneWay(from: readonly Host[], to: readonly Host[], toPort?: number): Promise<void> {
    await this.#add(pairs(from, to, toPort), 'DROP');
  }

  /** Rejects packets from `from` to `to`, which resets the connection at the sender. */
  async reset(from: readonly Host[], to: readonly Host[], toPort?: number): Promise<void> {
    await this.#add(pairs(from, to, toPort), 'REJECT --reject-with tcp-reset');
  }

  /**
   * Sends new connections from `from` to this port of `to` to a local port instead, and resets the existing ones. Returns a
   * function that ends this.
   */
  async reroute(from: Host, to: Host, port: number, localPort: number): Promise<() => Promise<void>> {
    const rule = `OUTPUT -p tcp -s ${from.host} -d ${to.host} --dport ${port} -j REDIRECT --to-ports ${localPort}`;
    const change = (how: '-A' | '-D') => run('iptables', ['-w', '-t', 'nat', how, ...rule.split(' ')]);
    await change('-A');
    await this.reset([from], [to], port);
    await sleep(RESET_MS);
    await this.heal();
    return async () => void (await change('-D'));
  }

  /** Removes all cuts. Returns the number of dropped packets, as evidence. */
  async heal(): Promise<number> {
    const { stdout } = await run('iptables', ['-w', '-nvxL', 'INPUT']);
    await run('iptables', ['-w', '-F', 'INPUT']);
    const rules = stdout.matchAll(/^ *(\d+) +\d+ +(?:DROP|REJECT) /gm);
    return rules.reduce((sum, [, packets]) => sum + Number(packets), 0);
  }

  /** Install all rules at once, because a gradual cut is another fault. */
  async #add(ways: readonly string[], target: string): Promise<void> {
    const rules = ways.map((way) => `-I INPUT 1 ${way} -j ${target}`);
    const restore = spawn('iptables-restore', ['-w', '--noflush'], { stdio: ['pipe', 'ignore', 'pipe'] });
    restore.stdin.end(`*filter\n${rules.join('\n')}\nCOMMIT\n`);
    const errors = restore.stderr.toArray();
    const [code] = (await once(restore, 'close')) as [number];
    if (code !== 0) throw new Error(`iptables-restore failed: ${Buffer.concat((await errors) as Buffer[]).toString()}`);
  }
}

function pairs(from: readonly Host[], to: readonly Host[], toPort?: number): string[] {
  const port = toPort === undefined ? '' : ` --dport ${toPort}`;
  return from.flatMap((a) => to.filter((b) => b.host !== a.host).map((b) => `-s ${a.host} -d ${b.host} -p tcp${port}`));
}
