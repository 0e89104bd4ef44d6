// Entry of a service that kills its own process at a fault point: `node dying-service.ts <point> <nth visit>`.
import { readFileSync, writeSync } from 'node:fs';
import { loadConfig } from '../../src/app/config.ts';
import { createLogger } from '../../src/lib/observability/logger.ts';
import { start } from '../../src/app/runtime.ts';

const [, , diesAt, nthVisit] = process.argv;
const config = loadConfig(process.env, (path) => readFileSync(path, 'utf8'));
const logger = createLogger(config.LOG_LEVEL);
let visitsLeft = Number(nthVisit);

const fail = (error: Error): never => {
  throw error;
};

const runtime = await start(config, 'test', logger, fail, {
  probe(point) {
    if (point !== diesAt || --visitsLeft > 0) return;
    // Synchronous, so that the process ends exactly at this point, after its last line.
    writeSync(1, `${JSON.stringify({ level: 'info', msg: 'died', point })}\n`);
    process.kill(process.pid, 'SIGKILL');
  },
});
logger.info({ url: runtime.url }, 'listening');
