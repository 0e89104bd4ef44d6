// Process entry of the service.
import { loadConfig } from './app/config.ts';
import { runAsProcess } from './app/entry.ts';
import { start } from './app/runtime.ts';

await runAsProcess(loadConfig, start);
