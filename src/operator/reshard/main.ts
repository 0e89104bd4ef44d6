// Process entry of `npm run shards`.
import { readProcessConfig } from '../../app/entry.ts';
import { loadShardsConfig, runShardsCommand, SHARDS_HELP } from './shards-command.ts';

const args = process.argv.slice(2);
if (args.includes('--help')) console.log(SHARDS_HELP);
else {
  const config = readProcessConfig(loadShardsConfig);
  try {
    await runShardsCommand(args, config, (line) => console.log(line));
  } catch (error) {
    console.error((error as Error).message);
    process.exitCode = 1;
  }
}
