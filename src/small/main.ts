// Process entry of the small deployment. With --rebuild, its archiver also fills an empty Redis from the archive.
import { runAsProcess } from '../app/entry.ts';
import { loadSmallConfig } from './small-config.ts';
import { startSmall } from './small-runtime.ts';

const options = { rebuilds: process.argv.includes('--rebuild') };
await runAsProcess(loadSmallConfig, (config, version, logger, onFatal) =>
  startSmall(config, version, logger, onFatal, options),
);
