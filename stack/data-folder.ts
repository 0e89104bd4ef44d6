// Keeps `npm run up` from using a data folder that is read-only, in use, or has the data of another kind of deployment.
import { accessSync, constants, existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ports, PortsTakenError } from './ports.ts';
import { SINGLE_NODE } from './single-redis.ts';
import type { UpFlags } from './up-flags.ts';

const ELSEWHERE = 'choose another folder with --keep DIR, or none with --temporary. Nothing was started.';

/** Makes the folder if it is missing. No other `up` can use it while its ports are reserved. */
export async function reserveFolder(dir: string): Promise<Ports> {
  try {
    mkdirSync(dir, { recursive: true, mode: 0o700 });
    accessSync(dir, constants.W_OK);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new Error(`The data cannot be written to ${dir} (${code}): ${ELSEWHERE}`, { cause: error });
  }
  return Ports.reserve(join(dir, 'ports.json')).catch((error: unknown) => {
    if (!(error instanceof PortsTakenError)) throw error;
    throw new Error(`${error.message} Stop it, or ${ELSEWHERE}`, { cause: error });
  });
}

const isOfSeveral = (name: string): boolean => name !== SINGLE_NODE && /^(redis|sentinel|voter)-/.test(name);

/** What has run in this directory. The files are those of start-small.sh and start-redis.sh. */
function kindIn(dir: string): 'small' | 'several' | null {
  const redis = join(dir, 'redis');
  const mark = join(redis, SINGLE_NODE, 'start-as-master');
  if (existsSync(mark) && readFileSync(mark, 'utf8').trim() === 'small') return 'small';
  return existsSync(redis) && readdirSync(redis).some(isOfSeveral) ? 'several' : null;
}

/** The nodes of a Redis Cluster are redis-SHARD-NODE. */
const mastersIn = (dir: string): number =>
  Math.max(1, readdirSync(join(dir, 'redis')).filter((name) => /^redis-\d+-1$/.test(name)).length);

/** Returns whether this start turns the small deployment into a Sentinel deployment. Throws if the flags do not fit the data. */
export function checkDataKind(
  dir: string,
  { isSmall, grows, shards }: Pick<UpFlags, 'isSmall' | 'grows' | 'shards'>,
): boolean {
  const kind = kindIn(dir);
  if (kind === 'several' && isSmall) {
    throw new Error(`${dir} has the data of several Redis nodes: leave out --small, or ${ELSEWHERE}`);
  }
  // Other nodes would start empty, beside those with the items.
  if (kind === 'several' && mastersIn(dir) !== shards)
    throw new Error(
      `${dir} has the data of another number of masters: use --shards ${mastersIn(dir)}, or ${ELSEWHERE}`,
    );
  if (kind === 'small' && !isSmall && !grows) {
    throw new Error(
      `${dir} has the data of the small deployment: add --small, or --grow to make it a Sentinel deployment for good, or ${ELSEWHERE}`,
    );
  }
  if (kind === null && grows) throw new Error(`${dir} has no data that could grow: name its directory with --keep.`);
  return kind === 'small' && grows;
}
