// npm run up: the whole system as local processes, from one command until Ctrl-C.
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { keysFolder, refuseUnreadKeys } from '../src/features/auth/key-path.ts';
import { parseLocation } from '../src/lib/object-store/location.ts';
import { msUntilDue, PollLoop } from '../src/lib/poll-loop.ts';
import { HAS_CHECKSUM } from '../src/lib/zstd.ts';
import { canOpenStandardOutput, containerOf, whereTheContainerIs } from './container.ts';
import { checkDataKind, reserveFolder } from './data-folder.ts';
import { announce } from './demo/running-stack.ts';
import { handedOn } from './handed-on.ts';
import { LocalLauncher, missingPrograms } from './local-launcher.ts';
import { rotateLogs } from './log-rotation.ts';
import { applyNewFiles } from './new-files.ts';
import { PartError } from './part.ts';
import { isFree } from './ports.ts';
import type { RedisServers } from './redis-servers.ts';
import { loginSettings } from './secrets.ts';
import { startSmallStack } from './small-stack.ts';
import { type StackOptions, startClusterStack, startStack } from './stack.ts';
import { aboutNode, howToStop, takesDemo, whatAPassiveSiteDoes, whatIsNew, whatToKill, whatToTry } from './story.ts';
import { containerFiles, ownSettingsFor, settingsFor, upFiles, type UpFiles } from './up-files.ts';
import { parseUpFlags, UP_HELP, type UpFlags } from './up-flags.ts';
import { writeUpNote } from './up-note.ts';
import { setupSettings } from './up-setup.ts';

/** How long after a promotion a majority may need to name the new master. */
const AGREEMENT_MS = 8_000;

const startedAtMs = performance.now();
const stop = new AbortController();
// Its own output can go to a file on a full disk, and its end would stop all programs.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
process.exitCode = await main();

async function main(): Promise<number> {
  try {
    const flags = parseUpFlags(process.argv.slice(2));
    if (flags.help) console.log(UP_HELP);
    else await run(flags);
    return 0;
  } catch (error) {
    if (stop.signal.aborted) {
      say('Stopped.');
      return 0;
    }
    if (error instanceof PartError) console.error(error.logLines.map((line) => `  ${line}`).join('\n'));
    console.error(error instanceof Error ? error.message : error);
    return 1;
  }
}

async function run(flags: UpFlags): Promise<void> {
  const { isSmall, instances, shards, port, keep } = flags;
  const missing = missingPrograms(['redis-server', 'nginx']);
  if (missing.length > 0) throw new Error(`Not installed: ${missing.join(', ')}; "sh stack/bootstrap.sh" installs it.`);
  if (!(await isFree(port))) throw new Error(`Port ${port} is taken; choose another one with --port.`);
  const dir = keep ?? mkdtempSync(join(tmpdir(), 'items-'));
  const removeTemporary = (): void => {
    if (keep === undefined) rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
  };
  try {
    await using ports = await reserveFolder(dir);
    const grows = checkDataKind(dir, flags);
    if (grows) say('The small deployment becomes a Sentinel deployment. Its Redis is the first master.');
    const logDir = join(dir, 'logs');
    const logsToOutput = flags.isContainer && canOpenStandardOutput();
    if (flags.isContainer && !logsToOutput) say(`nginx cannot open /dev/stdout, so the logs are in ${logDir}.`);
    const launcher = new LocalLauncher(logsToOutput ? null : logDir);
    rotateLogs(launcher.logPaths);
    if (keep === undefined) launcher.removeWhenKilled(dir);
    stopOnSignals(() => {
      launcher.killAll();
      removeTemporary();
    });
    const { settings: given, ignored } = handedOn(process.env);
    if (ignored.length > 0) say(`Not used, because the stack sets it itself: ${ignored.join(', ')}`);
    if (given['SITE'] !== undefined && (given['HOLD_URL'] === undefined || keep === undefined))
      throw new Error('SITE needs the HOLD_URL that both sites share, and no --temporary: see docs/second-site.md.');
    const folder = keysFolder({ cwd: process.cwd(), env: process.env });
    const keyFile = resolve(given['API_KEYS_FILE'] ?? join(folder, 'api-keys.json'));
    refuseUnreadKeys(keyFile, process.cwd());
    const container = flags.isContainer ? containerOf(port, keyFile, given) : undefined;
    const settings = { ...given, ...container?.settings };
    const files = (flags.isContainer ? containerFiles : upFiles)(dir, folder, keyFile, settings);
    const { hasKeys } = files;
    for (const finding of files.findings) console.error(finding);
    const env = {
      SHUTDOWN_GRACE_MS: '5000',
      REDIS_DISK_PATH: resolve(dir, 'redis'),
      ...settings,
      ...settingsFor(files),
      ...archiveFolders(settings),
      ...setupSettings(dir, folder, settings, flags.isContainer),
    };
    const ofNode = aboutNode(Date.now(), process.execPath);
    if (ofNode !== null) say(ofNode);
    if (!HAS_CHECKSUM) say('The archive needs Node 20.15 or later. Without it, all contents stay in Redis.');
    const keyPrefix = settings['REDIS_KEY_PREFIX'];
    let ofArchiver = {};
    const options: StackOptions = {
      dir,
      launcher,
      container,
      instances,
      port,
      env,
      keyPrefix,
      say,
      restart: true,
      push: true,
      pushWorkers: flags.pushWorkers,
      archivers: HAS_CHECKSUM ? 1 : 0,
      // After a burst, its last journal files take longer than an instance needs to stop.
      archiverEnv: { SHUTDOWN_GRACE_MS: settings['SHUTDOWN_GRACE_MS'] ?? '15000' },
      onArchivers: ([first]) => saveSettings(dir, 'archiver', (ofArchiver = first?.settings ?? {})),
      metricsPorts: hasKeys,
      signal: stop.signal,
    };
    // The stack reserves them again.
    await ports[Symbol.asyncDispose]();
    const start = isSmall ? startSmallStack : startStack;
    await using stack = await (shards === 1 ? start(options) : startClusterStack({ ...options, shards }));
    if (grows) say('The replicas have all data. From now on, start without --small and --grow.');
    saveSettings(dir, 'instance', { ...ofArchiver, ...loginSettings(stack.redis.secrets, 'service') });
    using cleanup = new DisposableStack();
    if (takesDemo(hasKeys, files)) cleanup.use(announce(stack.url, { ...files.paths, pid: process.pid }));
    const masters = await masterNames(stack.redis);
    const keys = { keyFile, statusUrl: stack.nginx.operatorsUrl };
    const note = (inUse: UpFiles): void =>
      writeUpNote(dir, { ...keys, url: stack.url, keysFolder: folder, settings: { ...env, ...settingsFor(inUse) } });
    note(files);
    const passive = await whatAPassiveSiteDoes(stack.url, settings['SITE']);
    const story =
      container === undefined
        ? [
            whatToKill(stack, masters, logDir),
            passive ?? whatToTry(stack.url, hasKeys ? keys : null, files),
            howToStop(keep),
          ]
        : [passive ?? whereTheContainerIs(port, settings['PUBLIC_URL'])];
    console.log(`\n${story.join('\n\n')}\n`);
    const read = (inUse: UpFiles): UpFiles => upFiles(dir, folder, keyFile, { ...settings, ...ownSettingsFor(inUse) });
    const apply = async (next: UpFiles): Promise<void> => {
      // The demo needs both examples, and no key.
      cleanup.dispose();
      await stack.useFiles(settingsFor(next));
      note(next);
      if (!flags.isContainer) say(whatIsNew(stack.url, next.hasKeys ? keys : null, next));
    };
    await Promise.all([
      applyNewFiles(files, { read, apply, say, signal: stop.signal }),
      reportMasters(stack.redis, masters),
    ]);
  } finally {
    removeTemporary();
  }
  say('Stopped.');
}

/** The programs run in another directory, so a folder needs its whole path. */
function archiveFolders(settings: Readonly<Record<string, string>>): Record<string, string> {
  const folders = ['ARCHIVE_URL', 'STANDBY_OF'].flatMap((name) => {
    const location = settings[name] === undefined ? null : parseLocation(settings[name]);
    return location?.kind === 'folder' ? [[name, resolve(location.path)] as const] : [];
  });
  return Object.fromEntries(folders);
}

/** For `npm run archive -- --data DIR`. Passwords are only named by their files. */
function saveSettings(dir: string, role: 'archiver' | 'instance', settings: Readonly<Record<string, string>>): void {
  const needed = Object.entries(settings).filter(([name]) =>
    /^(REDIS_|SENTINEL_|(ARCHIVE|HOLD)_(URL|REGION)$|STANDBY_(OF|REGION)$|SITE$|DURABILITY$)/.test(name),
  );
  writeFileSync(join(dir, `${role}.json`), `${JSON.stringify(Object.fromEntries(needed), null, 2)}\n`);
}

/** Reports each new master until the stop. It asks only after Redis has logged something, as it does in every failover. */
async function reportMasters(redis: RedisServers, first: readonly string[]): Promise<void> {
  let [logged, loggedAtMs] = ['', 0];
  for (let last = first; !stop.signal.aborted;) {
    const sizes = redis.nodes.map(({ logPath }) => statSync(logPath, { throwIfNoEntry: false })?.size).join();
    if (sizes !== logged) [logged, loggedAtMs] = [sizes, performance.now()];
    const isChanging = performance.now() - loggedAtMs < AGREEMENT_MS;
    const names = isChanging ? await masterNames(redis, 0).catch(() => last) : last;
    for (const name of names) if (!last.includes(name)) say(`${name} is a master now.`);
    last = names;
    await sleep(msUntilDue(isChanging ? 500 : 1_000), undefined, { signal: stop.signal }).catch(() => {});
  }
}

async function masterNames(redis: RedisServers, timeoutMs?: number): Promise<string[]> {
  return (await redis.masters(timeoutMs)).map(({ name }) => name);
}

function say(line: string): void {
  const seconds = (performance.now() - startedAtMs) / 1000;
  console.log(`${seconds.toFixed(1).padStart(6)} s  ${line}`);
}

/** The first signal stops everything in order, the second one at once. */
function stopOnSignals(force: () => void): void {
  const onSignal = (): void => {
    if (stop.signal.aborted) {
      // npm forwards the signal that the terminal has already sent.
      if (performance.now() - stoppedAtMs < 300) return;
      force();
      process.exit(1);
    }
    stoppedAtMs = performance.now();
    say('Stopping.');
    stop.abort();
  };
  let stoppedAtMs = 0;
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, onSignal);
  // npm may end without forwarding the signal. Then our parent process changes.
  if (process.env['npm_lifecycle_event'] === undefined) return;
  const parent = process.ppid;
  const watch: PollLoop = new PollLoop(async () => {
    if (process.ppid === parent) return;
    watch.close();
    if (!stop.signal.aborted) onSignal();
  }, 1_000);
}
