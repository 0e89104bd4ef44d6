// Runs a program as a process. Only this file handles signals and exits.
import { readFileSync } from 'node:fs';
import closeWithGrace from 'close-with-grace';
import { ConfigError, type Environment } from './config.ts';
import * as environment from './environment.ts';
import { nodeWarning } from '../lib/node-version.ts';
import { createLogger, type Logger } from '../lib/observability/logger.ts';

type ProcessSettings = { readonly LOG_LEVEL: string; readonly SHUTDOWN_GRACE_MS: number };

/** The steps of a shutdown have their own deadlines. If the process still runs this long after them, it exits. */
const HANGING_SHUTDOWN_MS = 4_000;

export type Running = {
  /** The address of the server, as `http://host:port`. */
  readonly url: string;
  /** The address of /metrics if it has its own port. */
  readonly opsUrl?: string | null;
  close(): Promise<void>;
};

/**
 * Runs a program until a signal or an unhandled error. An invalid setting ends it with one line. With the argument
 * --check, it ends when it has read its settings and files.
 */
export async function runAsProcess<C extends ProcessSettings>(
  readConfig: (env: Environment, readFile: (path: string) => string) => C,
  start: (config: C, version: string, logger: Logger, onFatal: (error: Error) => void) => Promise<Running>,
): Promise<void> {
  const config = readProcessConfig(readConfig);
  const logger = createLogger(config.LOG_LEVEL);
  process.once('exit', () => logger.flush());
  // Node prints its warnings there, and a write that fails would be an unhandled error.
  process.stderr.on('error', () => {});
  const { version } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8')) as {
    version: string;
  };

  // Before the start, so that signals and errors during the start are handled, too.
  let running: Running | undefined;
  closeWithGrace(
    {
      delay: config.SHUTDOWN_GRACE_MS + HANGING_SHUTDOWN_MS,
      logger: false,
      onTimeout: () => logger.fatal('shutdown took too long'),
      onSecondSignal: (signal) => logger.fatal({ signal }, 'second signal, exiting at once'),
      onSecondError: (error) => logger.fatal({ err: error }, 'error during shutdown'),
    },
    async ({ err, signal }) => {
      // After an unknown error, log it and exit without serving further requests.
      if (err !== undefined) {
        logger.fatal({ err }, 'unhandled error');
        return;
      }
      logger.info({ signal }, 'shutting down');
      await running?.close();
    },
  );

  try {
    running = await start(config, version, logger, exitWithError);
    const warning = nodeWarning(Date.now());
    if (warning !== null) logger.warn(warning);
    logger.info({ url: running.url, opsUrl: running.opsUrl, version }, 'listening');
  } catch (error) {
    exitWithError(error as Error);
  }
  if (process.argv.includes('--check')) process.exit();
}

/** Reads the settings of this process. An invalid one ends it with one line. */
export function readProcessConfig<C>(readConfig: (env: Environment, readFile: (path: string) => string) => C): C {
  try {
    return readConfig(environment.env, environment.readFile);
  } catch (error) {
    return exitWithError(error as Error);
  }
}

/** Prints a mistake of the operator in one line, and a bug with its stack. */
function exitWithError(error: Error): never {
  const isMistake = error instanceof ConfigError || 'syscall' in error;
  process.stderr.write(`item-integration: ${isMistake ? error.message : (error.stack ?? error.message)}\n`);
  process.exit(1);
}
