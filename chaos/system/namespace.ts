// Runs a program in its own network namespace, so that network cuts do not affect the machine.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';

/** Set for the program that runs inside. */
const MARK = 'CHAOS_NAMESPACE';
const OPEN_LOOPBACK = 'ip link set lo up';

/** Whether this process runs in a network (and with mounts) of its own. */
export function isInNamespace(): boolean {
  return process.env[MARK] === '1';
}

/**
 * Runs this program again inside, with the same arguments, and returns its exit code. Null if there can be no namespace
 * with iptables.
 */
export async function rerunInNamespace(): Promise<number | null> {
  const prefix = findWayIn();
  const program = process.argv[1];
  if (prefix === null || program === undefined) return null;
  const [unshare, ...flags] = prefix;
  // With exec, so that the program itself gets our signals.
  const shell = ['sh', '-c', `${OPEN_LOOPBACK} && exec "$@"`, 'sh'];
  const argv = [...flags, ...shell, process.execPath, ...process.execArgv, program, ...process.argv.slice(2)];
  const child = spawn(unshare, argv, { stdio: 'inherit', env: { ...process.env, [MARK]: '1' } });
  // A terminal sends Ctrl-C to both processes. Forward other signals to the child, which cleans up and ends.
  process.on('SIGINT', () => {});
  for (const signal of ['SIGTERM', 'SIGHUP'] as const) process.on(signal, () => child.kill(signal));
  const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
  if (signal !== null) console.error(`Ended by ${signal}.`);
  return code ?? 1;
}

/** Whether `rerunInNamespace` works here. */
export function canCutNetworks(): boolean {
  return findWayIn() !== null;
}

/** Ends this process when its parent ends, even after a kill -9. */
export function endWithParent(): void {
  const parent = process.ppid;
  setInterval(() => {
    if (process.ppid !== parent) process.exit(1);
  }, 500).unref();
}

/** Root can do this; others need a user namespace, if the system allows it. */
function findWayIn(): readonly [string, ...string[]] | null {
  if (process.platform !== 'linux') return null;
  const probe = `${OPEN_LOOPBACK} && iptables -A INPUT -s 127.0.1.1 -j DROP && mount -t tmpfs tmpfs /mnt`;
  const ways = [
    ['unshare', '--net', '--mount'],
    ['unshare', '--map-root-user', '--net', '--mount'],
  ] as const;
  return ways.find(([unshare, ...flags]) => spawnSync(unshare, [...flags, 'sh', '-c', probe]).status === 0) ?? null;
}
