// What an update changes for this installation. The new version runs it with the settings of an instance, beside the old one.
import { readKeyFile } from '../features/auth/key-file.ts';
import { linesOf } from './check/check-command.ts';
import { readTextFile } from '../lib/json-file/json-file.ts';
import { loadConfig } from '../app/config.ts';
import { previousRelease } from '../app/previous-release.ts';
import { isBefore } from '../lib/version.ts';
import { readSources } from '../features/sources/source-file.ts';
import { counted } from '../features/status/problems.ts';
import { readSubscriptions } from '../features/delivery/subscription-file.ts';
import { checkOwnFiles, entriesIn } from './installation.ts';
import type { Step } from './step.ts';
import { CHANGES, type Effect, type Installation } from './update-changes.ts';

/** The exit code if something would be lost, or a change cannot be undone. */
const NEEDS_CONSENT = 4;

const labelOf = ({ isLoss, isIrreversible }: Effect): string =>
  isIrreversible ? 'Cannot be undone' : isLoss ? 'Loses something' : 'Changes';

/** `VERSION [HOST_CHANGES]`: the version that runs now, and the lines of check-update.sh, which alone can see the host. */
export const checkUpdate: Step = async ([from = '', hostChanges], { env, readFile, say }) => {
  const previous = previousRelease();
  if (!/^\d+\.\d+\.\d+$/.test(from)) throw new Error(`Name the version that runs now, such as ${previous}.`);
  if (isBefore(from, previous))
    throw new Error(
      `The version that runs is older than ${previous}, and cannot run beside this one. Either update to ${previous} first, or stop all processes and then start this version. The commands are in docs/operations.md#from-an-older-release.`,
    );
  const config = loadConfig(env, readFile);
  // The service starts with some of these errors. The update stops by itself at the others.
  for (const line of linesOf(checkOwnFiles(config))) say(line);
  const installation: Installation = {
    config,
    env,
    keys: [
      ...entriesIn(
        config.API_KEYS_FILE,
        (path) => new Map(readKeyFile(path).keys.map((key) => [key.id, key])),
      ).values(),
    ],
    sources: [...entriesIn(config.SOURCES_FILE, (path) => readSources(path, false, readTextFile)).values()],
    subscriptionConfigs: [
      ...entriesIn(config.SUBSCRIPTIONS_FILE, (path) => readSubscriptions(readTextFile(path))).values(),
    ],
  };
  const changes = CHANGES.filter(({ since }) => isBefore(from, since));
  const effects = changes.flatMap(({ find }) => find?.(installation) ?? []);
  const ofHost = hostChanges ? hostChanges.split('\n') : [];
  const lines = [...ofHost, ...effects.map((effect) => `${labelOf(effect)}: ${effect.text}`)];
  for (const line of lines) say(line);
  say(
    lines.length === 0
      ? `No change since ${from} affects the settings and files here.`
      : `${counted(lines.length, 'change affects', 'changes affect')} this installation.`,
  );
  for (const { toCheck, mayApply } of changes)
    if (toCheck !== undefined && mayApply?.(installation) !== false) say(`Check yourself: ${toCheck}`);
  if (hostChanges === undefined)
    say('Not checked: the version of Redis. If it gets a later minor version, a rollback cannot undo that.');
  say(
    'Not checked: what your scripts and API clients rely on, sources and subscriptions configured in the console or API, the memory and number of processes, and the versions of nginx and the monitoring. Read "Before you update" in CHANGELOG.md.',
  );
  return effects.some(({ isLoss, isIrreversible }) => isLoss || isIrreversible) ? NEEDS_CONSENT : 0;
};
