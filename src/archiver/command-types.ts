// What the commands of `npm run archive` get.
import type { Environment } from '../app/config.ts';
import type { openArchiveFiles } from '../app/open-archive-files.ts';
import type { connectToRedis, RedisConnection } from './connect-archiver.ts';
import type { Limits } from './context.ts';

export type Command = {
  readonly name: string;
  readonly location: string | undefined;
  readonly values: Readonly<
    Partial<Record<'data' | 'buckets', string> & Record<'accept-loss' | 'own-data' | 'yes' | 'help', boolean>>
  >;
  readonly isKnown: boolean;
  readonly needsRedis: boolean;
};

export type CommandDeps = {
  readonly env: Environment;
  readonly readFile: (path: string) => string;
  readonly say: (line: string) => void;
  /** How long to wait for an old site that is silent. Only tests set it. */
  readonly handOverMs?: number;
  /** The simulation sets these three. */
  readonly openFiles?: typeof openArchiveFiles;
  readonly connect?: (...args: Parameters<typeof connectToRedis>) => Pick<RedisConnection, 'store' | 'close'>;
  readonly limits?: Limits;
};
