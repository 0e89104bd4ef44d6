// What `up --container` does differently. ops/container prepares the volume before, and has locked it.
import { closeSync, existsSync, openSync } from 'node:fs';
import type { Published } from './nginx-config.ts';
import { wholeNumber } from './up-flags.ts';

/** Docker kills a container after 10 s. nginx gets one of them, the three roles this each in turn, and Redis the rest. */
const SHUTDOWN_GRACE_MS = 2_500;
const SERVICE_STOP_MS = 7_500;

export type Container = Published & {
  /** They replace those of the environment. */
  readonly settings: Readonly<Record<string, string>>;
  /** For the Node process. Undefined if the operator has chosen SHUTDOWN_GRACE_MS. */
  readonly stopGraceMs: number | undefined;
};

/** Throws for settings that the container cannot have. */
export function containerOf(port: number, keyFile: string, given: Readonly<Record<string, string>>): Container {
  const { AUTH, STATUS_PORT, SHUTDOWN_GRACE_MS: graceMs } = given;
  if (AUTH !== undefined) throw new Error('This container never runs without API keys: remove AUTH.');
  const statusPort = STATUS_PORT === undefined ? undefined : wholeNumber('STATUS_PORT', STATUS_PORT, 1, 65_535);
  if (statusPort === port) throw new Error('STATUS_PORT and PORT are the same: choose another STATUS_PORT.');
  return {
    // The private networks of some platforms have only IPv6.
    hosts: ['0.0.0.0', ...(existsSync('/proc/net/if_inet6') ? ['[::]'] : [])],
    statusPort,
    // With PUBLISH, the service refuses to start without the file.
    settings: { API_KEYS_FILE: keyFile, PUBLISH: '0.0.0.0', SHUTDOWN_GRACE_MS: graceMs ?? `${SHUTDOWN_GRACE_MS}` },
    stopGraceMs: graceMs === undefined ? SERVICE_STOP_MS : undefined,
  };
}

/** nginx opens it by its name. That fails for a socket, and for a pipe of another user. */
export function canOpenStandardOutput(): boolean {
  try {
    closeSync(openSync('/dev/stdout', 'a'));
    return true;
  } catch {
    return false;
  }
}

/** The last lines of the start. */
export function whereTheContainerIs(port: number, publicUrl: string | undefined): string {
  return [
    `The console is at ${publicUrl ?? `http://127.0.0.1:${port}, or at the port that you have published for ${port}`}`,
    'Sign in with your admin API key. Unless you have set ADMIN_API_KEY, it is at the top of the log of the first start.',
    'If it is lost, see docs/install.md#the-admin-api-key, which the service has at /manual/install.',
  ].join('\n');
}
