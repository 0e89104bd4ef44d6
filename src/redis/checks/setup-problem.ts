// Setup problems of Redis. Each message names the setting and the fix.
import type { StoreProblem } from '../../model/ports.ts';

/** Used as metric labels. */
export const SETUP_PROBLEMS = [
  'eviction',
  'mode',
  'replica',
  'write',
  'acks',
  'unreachable',
  'login',
  'sentinels',
  'master_name',
  'cluster',
  'replicas',
  'names',
  'promotion',
  'keeper',
  'fence',
  'persistence',
  'memory',
  'version',
  'clock',
  'archive',
  'refused',
  'durability',
  'data_lost',
] as const;

export type SetupProblem = StoreProblem & {
  readonly kind: (typeof SETUP_PROBLEMS)[number];
  /** An uncertain problem could be temporary, and is reported only if it lasts. */
  readonly isCertain: boolean;
};

const problemThat =
  (isCertain: boolean) =>
  (kind: SetupProblem['kind'], effect: SetupProblem['effect'], text: string): SetupProblem => ({
    kind,
    effect,
    text,
    isCertain,
  });
export const certain = problemThat(true);
export const uncertain = problemThat(false);

/** Describes why a server cannot be queried. `who` is the server, `settings` are those of its user and password. */
export function queryProblem(who: string, { message }: Error, settings: string, hasTls: TlsSetting): SetupProblem {
  const [code = ''] = message.split(' ', 1);
  if (code === 'NOAUTH') return certain('login', 'prevents', `${who} requires a password: set ${settings}`);
  if (code === 'NOPERM') {
    const cause = 'lacks permissions. Restart all Sentinels and Redis nodes with the *.acl files of ops/redis';
    return certain('login', 'prevents', `the user at ${who} ${cause} (${message})`);
  }
  if (code === 'WRONGPASS' || /invalid password/.test(message)) {
    return certain('login', 'prevents', `${who} rejects the user or the password: correct ${settings} (${message})`);
  }
  return uncertain('unreachable', 'prevents', `${who} cannot be reached: ${why(message, hasTls)}`);
}

/** The same for a Redis node. `cure` is added if it cannot be reached. */
export function nodeQueryProblem(who: string, error: Error, hasTls: TlsSetting, cure?: string): SetupProblem {
  const problem = queryProblem(who, error, 'REDIS_USERNAME and REDIS_PASSWORD', hasTls);
  return cure === undefined || problem.kind !== 'unreachable'
    ? problem
    : { ...problem, text: `${problem.text}. ${cure}` };
}

/** Redis does not allow something that saves need. `quote` is its reply. */
export const refusal = (need: string, quote: string, cure: string): SetupProblem =>
  certain('refused', 'prevents', `${need}, and Redis answers "${quote}": ${cure}`);

/** Describes why Redis rejected the first write. */
export function rejectedWrite({ message }: Error): SetupProblem {
  const [code = ''] = message.split(' ', 1);
  const cures: Readonly<Record<string, string>> = {
    NOPERM: 'restart all Redis nodes with ops/redis/users.acl, or allow the user all keys with REDIS_KEY_PREFIX',
    NOREPLICAS: 'set min-replicas-to-write to no more than there are replicas',
    MISCONF: 'check its disk',
    OOM: 'raise maxmemory',
  };
  const cure = cures[code];
  const text = `Redis rejects every write${cure === undefined ? '' : `: ${cure}`} (${message})`;
  return (code === 'NOPERM' ? certain : uncertain)('write', 'prevents', text);
}

/** Whether the connections use TLS. `works` once Redis has answered: then that setting is not the cause of a later failure. */
export type TlsSetting = boolean | 'works';

function why(reason: string, hasTls: TlsSetting): string {
  // The error of ioredis for a command while it reconnects.
  const message = /stream isn't writeable/i.test(reason) ? 'the connection is closed' : reason;
  if (/ENOTFOUND|EAI_AGAIN/.test(message)) return `its name is not known here (${message})`;
  if (/DB index/.test(message)) return `it has no such database (${message})`;
  if (/certificate|altnames/i.test(message)) return `its certificate does not fit REDIS_TLS_CA (${message})`;
  if (hasTls === false && /ECONNRESET|closed/.test(message)) return `${message}. If it expects TLS, set REDIS_TLS_CA`;
  if (hasTls === true && /ETIMEDOUT|wrong version/i.test(message))
    return `${message}. If it has no TLS, unset REDIS_TLS_CA`;
  return message;
}
