// Fills the process registry: listens to the other instances, and asks the keepers, push workers and archivers whether they respond.
import { readFileSync } from 'node:fs';
import { get } from 'node:http';
import { isIP } from 'node:net';
import { z } from 'zod';
import { PollLoop } from '../lib/poll-loop.ts';
import { nameOnMachine, type Role, type RoleReport, ROLES } from '../features/status/processes.ts';
import { MAX_CALLED, type Problem, type RollCall, type StatusChannel, wantedCount } from '../features/status/report.ts';
import { ProcessRegistry } from '../features/status/process-registry.ts';
import type { Config } from './config.ts';
import { addressesOf, containerAt, ownName } from './process-names.ts';

const ROLL_CALL_MS = 10_000;
const RESPONSE_MS = 5_000;

const wantedFile = z.object({
  instance: wantedCount.optional(),
  keeper: wantedCount.optional(),
  push: wantedCount.optional(),
  archiver: wantedCount.optional(),
  machine: z
    .string()
    .regex(/^[\w.:-]{0,64}$/)
    .optional(),
  /** In place of METRICS_TARGETS. */
  targets: z
    .array(z.object({ job: z.string(), host: z.string().min(1).max(253), port: z.int().min(1).max(65_535) }))
    .max(MAX_CALLED)
    .optional(),
});
type Wanted = z.infer<typeof wantedFile>;

type Settings = Pick<Config, 'PORT' | 'METRICS_TARGETS' | 'WANTED_PROCESSES_FILE' | 'ARCHIVE_URL' | 'isSmall'>;
type Target = NonNullable<Config['METRICS_TARGETS']>[number];

export type OpenProcessRegistry = {
  /** Of this instance. */
  readonly name: string;
  readonly roles: () => readonly RoleReport[];
  readonly problems: () => readonly Problem[];
  /** A sentence while the file cannot be used. */
  readonly fileProblems: () => readonly string[];
  /** See `ProcessRegistry.heldSinceMsBeside`. */
  readonly heldElsewhereSinceMs: () => number;
  readonly stop: () => void;
};

const NETWORK = { addressesOf, containerAt, responds };

export async function openProcessRegistry(
  config: Settings,
  selfId: string,
  channel: StatusChannel,
  heldSinceMs: () => number | undefined,
  network = NETWORK,
): Promise<OpenProcessRegistry> {
  const { WANTED_PROCESSES_FILE: path } = config;
  const plainName = await ownName(config.PORT);
  if (config.isSmall === true) return oneProcess(plainName, config.ARCHIVE_URL !== undefined);

  let fromFile: Wanted = {};
  let fileProblems: string[] = [];
  const readWanted = (): void => {
    try {
      if (path !== undefined) fromFile = wantedFile.parse(JSON.parse(readFileSync(path, 'utf8')));
      fileProblems = [];
    } catch {
      fileProblems = [
        `WANTED_PROCESSES_FILE cannot be read or is invalid, so a missing process may not be reported. Correct ${path} (with Compose: run "./items apply").`,
      ];
    }
  };
  readWanted();
  const machine = fromFile.machine ?? '';
  const registry = new ProcessRegistry(selfId);

  async function call(role: Role, { host, port }: Target): Promise<RollCall['found']> {
    const addresses = await network.addressesOf(host);
    return Promise.all(
      addresses.slice(0, MAX_CALLED).map(async (address) => {
        const [container, isUp] = await Promise.all([network.containerAt(address), network.responds(address, port)]);
        return { role, name: nameOnMachine(container ?? `${address}:${port}`, machine), responds: isUp };
      }),
    );
  }

  const calls: PollLoop = new PollLoop(async () => {
    readWanted();
    const targets = fromFile.targets ?? config.METRICS_TARGETS ?? [];
    if (!registry.isCallerOn(machine) || (targets.length === 0 && path === undefined)) return;
    const wanted: RollCall['wanted'] = {};
    const called = ROLES.flatMap((role) => {
      const ofRole = targets.filter(({ job }) => job === (role === 'instance' ? 'items' : role));
      // A deployment without a target for a role does not have that role. An IP address is one process.
      if (role !== 'instance' && (ofRole.length === 0 || fromFile[role] === 0)) return [];
      wanted[role] = fromFile[role] ?? ofRole.filter(({ host }) => isIP(host) !== 0).length;
      // Instances report by themselves.
      return role === 'instance' ? [] : ofRole.map((target) => call(role, target));
    });
    const found = (await Promise.all(called)).flat().slice(0, MAX_CALLED);
    if (calls.isClosed) return;
    const rollCall = { of: selfId, machine, wanted, found, heldSinceMs: heldSinceMs() };
    // Directly, because the channel needs Redis.
    registry.note(rollCall);
    channel.publish(JSON.stringify(rollCall));
  }, ROLL_CALL_MS);
  const stopListening = channel.listen((text) => registry.hear(text));

  return {
    name: nameOnMachine(plainName, machine),
    roles: () => registry.roles(),
    problems: () => registry.problems(),
    fileProblems: () => fileProblems,
    heldElsewhereSinceMs: () => registry.heldSinceMsBeside(machine),
    stop() {
      calls.close();
      stopListening();
    },
  };
}

/** The small deployment: whoever gets its status has reached all its roles. */
function oneProcess(name: string, hasArchive: boolean): OpenProcessRegistry {
  const own: Role[] = hasArchive ? ['instance', 'push', 'archiver'] : ['instance', 'push'];
  const roles = own.map((role) => ({ role, running: 1, wanted: 1, missing: [] }));
  return {
    name,
    roles: () => roles,
    problems: () => [],
    fileProblems: () => [],
    heldElsewhereSinceMs: () => Infinity,
    stop() {},
  };
}

/** Not /readyz: a keeper without Redis runs all the same, and other problems name that cause. */
function responds(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const request = get({ host, port, path: '/livez', agent: false }, (response) => {
      resolve(response.statusCode === 200);
      response.on('error', () => {}).resume();
    });
    // After a stall of this process, a response that has arrived meanwhile is read first.
    const timer = setTimeout(() => setImmediate(() => request.destroy()), RESPONSE_MS).unref();
    request.on('socket', (socket) => socket.unref());
    request.on('error', () => resolve(false));
    request.on('close', () => clearTimeout(timer));
  });
}
