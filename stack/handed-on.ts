// Selects the environment variables that `npm run up` passes to the instances: all except those that the stack sets.

const OWN = new Set([
  'PATH',
  'HOST',
  'PORT',
  'METRICS_PORT',
  'STREAM_PORT',
  'REDIS_URL',
  'REDIS_SENTINELS',
  'REDIS_MASTER_NAME',
  'REDIS_USERNAME',
  'REDIS_PASSWORD',
  'SENTINEL_USERNAME',
  'SENTINEL_PASSWORD',
  'REDIS_TLS_CA',
]);

type Environment = Readonly<Record<string, string>>;

const isOwn = ([name]: readonly [string, string]): boolean => OWN.has(name.replace(/_FILE$/, ''));

/** `ignored` are settings without effect. Unknown names are passed on, because the service reports misspelled ones. */
export function handedOn(env: Readonly<Record<string, string | undefined>>): {
  readonly settings: Environment;
  readonly ignored: readonly string[];
} {
  const given = Object.entries(env).filter((entry): entry is [string, string] => Boolean(entry[1]));
  return {
    settings: Object.fromEntries(given.filter((entry) => !isOwn(entry))),
    ignored: given.filter(isOwn).flatMap(([name]) => (name === 'PATH' ? [] : [name])),
  };
}
