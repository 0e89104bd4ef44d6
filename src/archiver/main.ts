// Process entry of the archiver. With --rebuild, it also fills an empty Redis from the archive.
import { runAsProcess } from '../app/entry.ts';
import { loadArchiverConfig } from './archiver-config.ts';
import { startArchiver } from './archiver-runtime.ts';

const options = { rebuilds: process.argv.includes('--rebuild') };
await runAsProcess(loadArchiverConfig, (config, version, logger) => startArchiver(config, version, logger, options));
