// What the script of "update-check" runs inside an instance: node check-in-instance.ts FOLDER_OF_THE_INSTANCE
import { previousRelease } from '../../app/previous-release.ts';
import { isBefore, versionAt } from '../../lib/version.ts';

const previous = previousRelease();
const from = versionAt(process.argv[2] ?? '').replace(/[^\d.].*/, '');

// Not left to the step, which may not load with the packages of such an instance.
if (isBefore(from, previous)) {
  console.error(`The version that runs is older than ${previous}, and cannot run beside this one. Choose one of two ways.

Without a stop, update to ${previous} first, with its chart and its image:
  helm upgrade items ops/kubernetes -n items --reset-then-reuse-values --wait --set images.service=REGISTRY/item-integration:${previous}

Or make a backup, stop all processes, and start this version with its chart:
  kubectl -n items delete deployment items-api items-keeper items-push items-archiver --ignore-not-found --cascade=foreground
  helm upgrade items ops/kubernetes -n items --reset-then-reuse-values --wait --set images.service=NEW_IMAGE

Read docs/operations.md#from-an-older-release first.`);
  process.exitCode = 1;
} else {
  const { runInProcess } = await import('../run-in-process.ts');
  process.exitCode = await runInProcess(['check-update', from]);
}
