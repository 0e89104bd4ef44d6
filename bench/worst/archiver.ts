// An archiver that moves every content out of Redis at once.
import { loadArchiverConfig } from '../../src/archiver/archiver-config.ts';
import { startArchiver } from '../../src/archiver/archiver-runtime.ts';
import { LIMITS } from '../../src/archiver/context.ts';
import { runAsProcess } from '../../src/app/entry.ts';

const options = { rebuilds: false, limits: { ...LIMITS, segmentAfterMs: 0, memoryShare: 0 } };
await runAsProcess(loadArchiverConfig, (config, version, logger) => startArchiver(config, version, logger, options));
