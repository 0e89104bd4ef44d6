// Three NATS servers with JetStream, as local processes.
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Part } from '../stack/part.ts';
import { NotInstalled } from './not-installed.ts';
import { pidsOf, type Workshop } from './workshop.ts';

const NAMES = ['nats-1', 'nats-2', 'nats-3'];

/** With default settings. They have chosen no leader yet. */
export async function startNats(workshop: Workshop) {
  const program = natsProgram();
  const addressOf = async (name: string): Promise<string> => `127.0.0.1:${await workshop.ports.get(name)}`;
  const addresses: string[] = [];
  const routes: string[] = [];
  const parts: Part[] = [];
  for (const name of NAMES) routes.push(`nats://${await addressOf(`${name}-cluster`)}`);
  for (const [i, name] of NAMES.entries()) {
    const [port, monitor] = [await workshop.ports.get(name), await workshop.ports.get(`${name}-monitor`)];
    const settings = {
      name,
      addr: '127.0.0.1',
      port,
      http_port: monitor,
      store_dir: join(workshop.dir, name),
      cluster_name: 'bench',
      cluster: routes[i],
      routes: routes.join(),
    };
    const args = Object.entries(settings).flatMap(([setting, value]) => [`--${setting}`, `${value}`]);
    const isReady = async () => (await fetch(`http://127.0.0.1:${monitor}/varz`)).ok;
    parts.push(await workshop.start(name, [program, '--jetstream', ...args], isReady));
    addresses.push(await addressOf(name));
  }
  return { addresses, pids: pidsOf(parts) };
}

function natsProgram(): string {
  // On Debian, it is not in the PATH of ordinary users.
  if (existsSync('/usr/sbin/nats-server')) return '/usr/sbin/nats-server';
  try {
    execFileSync('nats-server', ['--version']);
    return 'nats-server';
  } catch {
    throw new NotInstalled('nats-server is not installed.');
  }
}
