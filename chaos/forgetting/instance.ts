// An instance for which items age by a `MovedClock`. Everything else keeps the true time.
import { readFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import { PollLoop } from '../../src/lib/poll-loop.ts';
import { loadConfig } from '../../src/app/config.ts';
import { runAsProcess } from '../../src/app/entry.ts';
import { start } from '../../src/app/runtime.ts';
import { ContentExpiry } from '../../src/features/erasure/redis/content-expiry.ts';
import { SAVE_SCRIPT } from '../../src/features/items/redis/save/save-script.ts';
import { changedOnce } from '../controls/script-control.ts';
import { INDEX_ONLY } from './names.ts';

const EXPIRY_EVERY_MS = 500;

// Ids then continue the last one, which the clock sets.
const saveScript = changedOnce(SAVE_SCRIPT, { from: 'if nowMs > clockMs then', to: 'if false then' });

// `steadyNowMs` takes the earlier of this time and the true one.
const clockFile = process.env['CHAOS_MOVED_CLOCK'] as string;
const { timeOrigin } = performance;
Object.defineProperty(performance, 'timeOrigin', { get: () => timeOrigin - Number(readFileSync(clockFile, 'utf8')) });

ContentExpiry.prototype.run = function () {
  const poll = async (): Promise<number> => ((await this.expireSome().catch(() => false)) ? 0 : EXPIRY_EVERY_MS);
  void new PollLoop(poll, EXPIRY_EVERY_MS);
};

if (process.env['CHAOS_CONTROL'] === INDEX_ONLY) {
  // The script forgets as if there were no archive, and keeps its marks where no archiver reads them.
  const send = Reflect.get(Redis.prototype, 'call') as (...args: unknown[]) => unknown;
  Object.assign(Redis.prototype, {
    eval(this: Redis, script: string, ...args: unknown[]) {
      const isForgetting = script.includes('markForgettable');
      const sent = isForgetting ? script.replaceAll(/'(archive|forg\w+|unfiled)'/g, "'control $1'") : script;
      return send.call(this, 'eval', sent, ...args);
    },
  });
}

await runAsProcess(loadConfig, (config, version, logger, onFatal) =>
  start(config, version, logger, onFatal, { saveScript }),
);
