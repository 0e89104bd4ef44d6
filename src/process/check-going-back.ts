// Process entry: `node src/process/check-going-back.ts [VERSION]`, with the settings of an instance. Exits with code 1, and says
// why, if that release is older than the previous one, or would expose or misread the stored data. `update.sh --back` runs it.
import { isBefore } from '../redis/data/going-back.ts';
import { loadConfig } from './config.ts';
import { readProcessConfig } from './entry.ts';
import { openCommandStore, readLayout } from './open-command-store.ts';
import { previousRelease } from './previous-release.ts';
import { storeSettings } from './store-settings.ts';

const previous = previousRelease();
const [version = previous] = process.argv.slice(2);
if (/^\d+\.\d+\.\d+$/.test(version)) {
  const reasons = isBefore(version, previous)
    ? [
        `A rollback goes only to the previous release, ${previous}. For an older one, restore a backup that it has made.`,
      ]
    : await obstaclesInData();
  if (reasons.length === 0) console.log(`${version} can use the stored data.`);
  else console.error([`Do not roll back to ${version}:`, ...reasons].join('\n- '));
  process.exitCode = reasons.length === 0 ? 0 : 1;
} else {
  console.error(`Name the release to roll back to, such as ${previous}.`);
  process.exitCode = 2;
}

async function obstaclesInData(): Promise<string[]> {
  const store = openCommandStore(storeSettings(readProcessConfig(loadConfig)));
  try {
    await readLayout(store);
    return await store.obstaclesFor({ version });
  } catch (error) {
    const causes = [(error as Error).message, ...store.checks.problems.map(({ text }) => text)];
    return [`The data could not be checked: ${causes.join('; ')}`];
  } finally {
    await store.close(0);
  }
}
