// Process entry of the push workers.
import { runAsProcess } from '../app/entry.ts';
import { loadPushConfig } from './push-config.ts';
import { startPush } from './push-runtime.ts';

await runAsProcess(loadPushConfig, (config, version, logger) => startPush(config, version, logger));
