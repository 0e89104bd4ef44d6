// The settings: one schema with defaults, types, units and documentation.
import { X509Certificate } from 'node:crypto';
import { z } from 'zod';
import { parseLocation, LOCATION_FORMS } from '../lib/object-store/location.ts';
import { MAX_PARTITIONS } from '../redis/data/keys.ts';
import { SITE_NAME } from '../features/site/site-files.ts';
import { MAX_BUCKETS } from '../model/index-size.ts';
import { isPushTarget } from '../features/setup/push-targets.ts';

const integer = (min: number, max: number) =>
  z
    .string()
    .regex(/^\d+$/, 'must be a whole number')
    .transform(Number)
    .pipe(z.int().min(min, `must be at least ${min}`).max(max, `must be at most ${max}`));
/** The same with a default. */
const integerOr = (byDefault: number, min: number, max: number) => integer(min, max).prefault(String(byDefault));
const nonEmpty = z.string().min(1);

const address = z
  .string()
  .regex(/^(\[[0-9a-fA-F:]+\]|[A-Za-z0-9._-]+):\d{1,5}$/, 'must be host:port')
  .transform((text) => {
    const colon = text.lastIndexOf(':');
    return { host: text.slice(0, colon).replace(/^\[|\]$/g, ''), port: Number(text.slice(colon + 1)) };
  })
  .refine(({ port }) => port >= 1 && port <= 65_535, 'must have a port from 1 to 65535');

/** `job=host:port`. */
const metricsTarget = z
  .string()
  .regex(/^\w+=/, 'must be job=host:port')
  .transform((text) => ({ job: text.slice(0, text.indexOf('=')), at: text.slice(text.indexOf('=') + 1) }))
  .pipe(z.object({ job: z.string(), at: address }))
  .transform(({ job, at }) => ({ job, ...at }));

const DAY_MS = 86_400_000;
/** A shorter FORGET_AFTER needs a confirmation. */
export const SAFE_FORGET_AFTER_MS = 30 * DAY_MS;

/** As `30d` or `36h`; the value is in milliseconds. */
const period = (examples: string, minDays: number, why: string) =>
  z
    .string()
    .regex(/^[1-9]\d{0,4}[dh]$/, `must be a number of days or hours, such as ${examples}`)
    .transform((text) => parseInt(text, 10) * (text.endsWith('d') ? DAY_MS : DAY_MS / 24))
    .refine((ms) => ms >= minDays * DAY_MS, `must be at least ${minDays}d, because ${why}`);

const list = <T extends z.ZodType<unknown, string>>(entry: T) =>
  z
    .string()
    .transform((text) => text.split(',').map((part) => part.trim()))
    .pipe(z.array(entry).min(1).max(64));

const ORIGINS = 'must be * or up to 64 origins as browsers send them (https://app.example, no path, no / at the end)';
const origin = z.string().refine((text) => /^https?:/.test(text) && URL.parse(text)?.origin === text, ORIGINS);

const PUBLIC_FORM = 'must be like https://hooks.example.com or https://example.com/hooks, without user, query or #';
/** The value has no slash at its end. */
const publicUrl = z
  .string()
  .max(200, 'must have at most 200 characters')
  .regex(/^https?:\/\/[^\s/\\?#@*]+(\/[\w.~%-]+)*\/?$/i, { error: PUBLIC_FORM, abort: true })
  .refine((text) => URL.canParse(text), PUBLIC_FORM)
  .transform((text) => new URL(text).href.replace(/\/$/, ''));

const redisUrl = z
  .url({ protocol: /^rediss?$/, error: 'must be a redis:// or rediss:// URL', abort: true })
  .refine(isOneNode, 'must have the form redis://user:password@host:port/database, encoded like any URL');

const location = z.string().transform((text, context) => {
  const parsed = parseLocation(text);
  if (parsed === null) context.addIssue(`must be ${LOCATION_FORMS}`);
  return parsed ?? z.NEVER;
});

const SAMPLERS = [
  'always_on',
  'always_off',
  'traceidratio',
  'parentbased_always_on',
  'parentbased_always_off',
  'parentbased_traceidratio',
] as const;

// All values are text. `npm run docs` writes the descriptions into docs/reference/settings.md, in this order.
export const settingsSchema = z.object({
  HOST: nonEmpty.default('127.0.0.1').describe('IP address to listen on.'),
  PORT: integerOr(3_000, 0, 65_535).describe('Port to listen on; 0 chooses a free one.'),
  METRICS_PORT: integer(0, 65_535)
    .optional()
    .describe(
      'Separate port for /metrics, /status, /livez and /readyz. Unset: they are on PORT, and /status is off once there are API keys.',
    ),
  METRICS_TARGETS: list(metricsTarget)
    .optional()
    .describe(
      'The processes of the deployment, as `job=host:port,…`. Their metrics are also served on METRICS_PORT, at /metrics/all, and the status reports those that do not respond.',
    ),
  WANTED_PROCESSES_FILE: nonEmpty
    .optional()
    .describe(
      'File with the number of processes that should run, see docs/monitoring.md#a-process-is-missing. Compose and the Helm chart write it.',
    ),
  STREAM_PORT: integer(0, 65_535).optional().describe('Separate port for streams from nginx, over HTTP/2 without TLS.'),
  LOG_LEVEL: z
    .enum(['fatal', 'error', 'warn', 'info', 'debug', 'trace', 'silent'])
    .default('info')
    .describe(
      'Lowest level that is logged: `trace`, `debug`, `info`, `warn`, `error` or `fatal`. `silent` logs nothing.',
    ),
  REDIS_URL: redisUrl
    .optional()
    .describe(
      'URL of a managed Redis or a single node, see docs/redis.md. Every instance needs this, REDIS_SENTINELS or REDIS_CLUSTER.',
    ),
  REDIS_SENTINELS: list(address)
    .optional()
    .describe('The Sentinels, as `host:port,…`. One is enough to find the others.'),
  REDIS_CLUSTER: list(address)
    .optional()
    .describe(
      'Nodes of a Redis Cluster as `host:port,…`. Set it together with REDIS_SENTINELS only while items move to the cluster, see docs/redis.md#several-redis-masters.',
    ),
  REDIS_MASTER_NAME: nonEmpty.max(100).default('items').describe('Name of the master in the Sentinels.'),
  REDIS_KEY_PREFIX: z
    .string()
    .regex(/^[A-Za-z0-9:._-]{0,64}$/, 'must be up to 64 letters, digits or : . _ -')
    .default('')
    .describe('Prefix of all Redis keys, for several services in one Redis. It cannot change once there is data.'),
  REDIS_USERNAME: nonEmpty.optional().describe('ACL user of Redis.'),
  REDIS_PASSWORD: nonEmpty.optional().describe('Password of Redis.'),
  SENTINEL_USERNAME: nonEmpty.optional().describe('ACL user of the Sentinels.'),
  SENTINEL_PASSWORD: nonEmpty.optional().describe('Password of the Sentinels.'),
  REDIS_TLS_CA: z
    .string()
    .refine(isCertificates, 'must be one or more valid certificates in PEM')
    .optional()
    .describe('CA of the certificates of Redis and Sentinel, as PEM. Turns TLS on.'),
  TLS: nonEmpty.optional().describe('Folder with certificates (`*.crt`), for the alert before they expire.'),
  ACKS: z
    .union([z.literal('all'), integer(0, 16)], { error: 'must be "all" or a number from 0 to 16' })
    .optional()
    .describe(
      'Replicas that must confirm a save: a number, or `all` for every replica that could become the master. Unset: `all`.',
    ),
  ACK_TIMEOUT_MS: integerOr(1_000, 50, 60_000).describe(
    'If the replicas have not confirmed a save within this time, the instance retries the save.',
  ),
  REPLICA_GRACE_MS: integer(0, 3_600_000)
    .optional()
    .describe(
      'With REDIS_URL: how long saves wait for a replica that has dropped out. If it is promoted after that, acknowledged items are lost. Unset: until it is back or replaced.',
    ),
  REDIS_DISK_PATH: nonEmpty
    .optional()
    .describe(
      'A folder on the same disk as the data of Redis. The instance reports when that disk is nearly full. Unset: it is not watched.',
    ),
  DURABILITY: z
    .enum(['memory', 'disk'])
    .optional()
    .describe(
      'Unset: a save waits for the disks, and at REDIS_URL wherever Redis can confirm them. `disk` also refuses a REDIS_URL that cannot. `memory` is faster, but a power cut of all Redis nodes loses up to the last second of acknowledged items. Give the nodes, keepers and archivers the same value.',
    ),
  LOCK_WAIT_MS: integerOr(2_000, 0, 60_000).describe(
    'How long a request waits while another instance saves the same item. Then it gets 409 `save-in-progress`.',
  ),
  SAVE_DEADLINE_MS: integerOr(12_000, 100, 300_000).describe('A save or read that takes longer gets 503.'),
  MAX_PENDING_SAVES: integerOr(10_000, 1, 1_000_000).describe(
    'Maximum number of saves that can wait in one instance. Further requests get 503. Senders with under 1 % of them can add another 25 % together.',
  ),
  MAX_CONTENT_BYTES: integerOr(1_048_576, 1_024, 4_194_304).describe(
    "Maximum size of an item's content, in bytes of UTF-8. You can raise it to 4 MiB. A whole request can have up to 8 MiB. The `maxBytes` of a source or its preset replaces this limit.",
  ),
  MAX_CONTENT_LEVELS: integerOr(96, 1, 1_000_000).describe(
    'Maximum nesting depth of JSON content that is posted to `/v1/items`. With deeper content, the JSON parsers of some consumers fail on a whole page of items.',
  ),
  CONTENT_RETENTION: period('30d or 36h', 1, 'retries get their item for a day')
    .optional()
    .describe(
      'How long contents are kept, such as `30d` or `36h`, at least `1d`. Duplicates of expired items are still recognised. Unset: as long as `FORGET_AFTER`, or forever.',
    ),
  FORGET_AFTER: period('90d', 8, 'senders retry for days, and a later duplicate is saved as a new item')
    .optional()
    .describe(
      'A duplicate that comes later than this is saved as a new item, such as `90d`, at least `8d`. Older items leave Redis and the archive completely, so both stop growing: see docs/erasure.md#forget-old-items. Unset: items are known forever.',
    ),
  FORGET_AFTER_ACCEPT: z
    .enum(['resends-are-saved-twice'])
    .optional()
    .describe('Confirms a `FORGET_AFTER` below `30d`. Many senders let a person resend an event for 30 days.'),
  ARCHIVE_URL: location
    .optional()
    .describe(
      'The archive: a folder, `s3://BUCKET/PREFIX` or `https://HOST/BUCKET/PREFIX`, see docs/backup.md#the-archive.',
    ),
  ARCHIVE_REGION: nonEmpty.max(64).default('us-east-1').describe('Region of the bucket.'),
  ARCHIVE_ACCESS_KEY_ID: nonEmpty.optional().describe('Access key of the bucket. Unset: the role or profile of AWS.'),
  ARCHIVE_SECRET_ACCESS_KEY: nonEmpty.optional().describe('Secret of this access key.'),
  SEAL_THREADS: integer(0, 12)
    .optional()
    .describe(
      'How many threads the archiver may start under load, see docs/scaling.md#scale-the-archiver. Unset: two for each core, up to 8, and fewer with little memory.',
    ),
  HOLD_URL: location
    .optional()
    .describe(
      'Where webhooks are held (buffered) while Redis cannot save them: a folder or bucket, written like ARCHIVE_URL. See docs/webhooks.md#during-an-outage.',
    ),
  HOLD_REGION: nonEmpty.max(64).optional().describe('Region of that bucket. Unset: ARCHIVE_REGION.'),
  HOLD_ACCESS_KEY_ID: nonEmpty
    .optional()
    .describe('Access key of that bucket. Unset: the same credentials as for the archive.'),
  HOLD_SECRET_ACCESS_KEY: nonEmpty.optional().describe('Secret of this access key.'),
  SITE: z
    .string()
    .regex(SITE_NAME, 'must be up to 32 small letters, digits or -')
    .optional()
    .describe('Name of this site, if there is a second one that can take over, see docs/second-site.md.'),
  STANDBY_OF: location
    .optional()
    .describe(
      'Makes this site a standby. The value is the ARCHIVE_URL of the other site, whose archive the standby copies.',
    ),
  STANDBY_REGION: nonEmpty.max(64).optional().describe('Region of that bucket. Unset: ARCHIVE_REGION.'),
  STANDBY_ACCESS_KEY_ID: nonEmpty
    .optional()
    .describe('Access key that may read that bucket. Unset: the same credentials as for the archive.'),
  STANDBY_SECRET_ACCESS_KEY: nonEmpty.optional().describe('Secret of this access key.'),
  MAX_FEED_CONSUMERS: integerOr(100, 0, 10_000).describe(
    'Maximum number of open feeds at one instance. One client can use all of them, but up to a quarter of its feeds are closed when other clients connect.',
  ),
  AUDIT_LOG: nonEmpty.optional().describe('File of the audit log: a line for each save, erasure and rejected API key.'),
  RATE_LIMIT_PER_SECOND: integer(1, 1_000_000)
    .optional()
    .describe('Maximum number of requests and items per second from one client (or IP address) to one instance.'),
  RATE_LIMIT_BURST: integer(1, 10_000_000)
    .optional()
    .describe(
      'How many requests and items a client can send at once after a pause. Unset: twice RATE_LIMIT_PER_SECOND.',
    ),
  MAX_REQUESTS_PER_CLIENT: integer(1, 100_000)
    .optional()
    .describe('Maximum number of concurrent requests from one client to one instance.'),
  PARTITIONS: integerOr(12, 1, MAX_PARTITIONS).describe(
    'Number of logs over which items are spread. It applies only to an empty Redis; existing data keeps its number.',
  ),
  INDEX_BUCKETS: integer(1, MAX_BUCKETS)
    .optional()
    .describe(
      'Number of index hashes in each partition of an empty Redis. Unset: as many as its `maxmemory` needs, at least 4096. For existing data, see docs/scaling.md#resize-the-index.',
    ),
  TRUST_PROXY: list(nonEmpty.max(64))
    .optional()
    .describe(
      'Proxies in front of the service, whose `X-Forwarded-*` headers are trusted: IP addresses, CIDR ranges, `loopback` or `private`. See docs/proxy.md.',
    ),
  PUBLIC_URL: publicUrl
    .optional()
    .describe(
      'The URL at which senders and browsers reach the service, such as `https://hooks.example.com` or `https://example.com/hooks`. See docs/proxy.md.',
    ),
  CORS_ORIGINS: z
    .string()
    .transform((text) => (text === '*' ? text : text.split(',').map((part) => part.trim())))
    .pipe(z.union([z.literal('*'), z.array(origin).min(1).max(64)], ORIGINS))
    .optional()
    .describe('Origins that can use the service from a browser (CORS), or `*`.'),
  ALLOWED_HOSTS: list(
    z.string().regex(/^(\*|[A-Za-z0-9]([A-Za-z0-9.-]{0,251}[A-Za-z0-9])?)$/, 'must be host names without a port, or *'),
  )
    .transform((names) => names.map((name) => name.toLowerCase()))
    .optional()
    .describe(
      'Host names that requests without an API key may use, or `*`. IP addresses and private names (no dot, `.local`, `.internal`, `.test`, `.svc`) always work.',
    ),
  API_KEYS_FILE: nonEmpty
    .optional()
    .describe('File of API keys, which `./items key` and `npm run key` write. Unset: requests need no API key.'),
  SOURCES_FILE: nonEmpty.optional().describe('File of webhook sources, see docs/webhooks.md.'),
  SUBSCRIPTIONS_FILE: nonEmpty.optional().describe('File of subscriptions, see docs/subscriptions.md.'),
  SETUP_KEY_FILE: nonEmpty
    .optional()
    .describe(
      'File with the encryption key for secrets that are entered in the console or API, see docs/setup.md. The push workers need it, too. Unset: sources and subscriptions can be configured only in files.',
    ),
  PUSH_TARGETS: list(
    z
      .string()
      .toLowerCase()
      .refine(isPushTarget, 'must be like hooks.slack.com, *.shop.example, private:handler, 10.2.0.0/16 or loopback'),
  )
    .optional()
    .describe(
      'Allowed endpoints of pushes that are configured in the console or API. Unset: all public HTTPS URLs. If you list host names, only those public hosts are allowed. `private:NAME` (one host at any private IP address), CIDR ranges and `loopback` allow private endpoints. Set it for the push workers, too.',
    ),
  PUSH_KEY: z
    .string()
    .min(32, 'must have at least 32 characters')
    .optional()
    .describe(
      'Shared secret with which the push workers authenticate to the instances. Give both the same value, of at least 32 characters.',
    ),
  AUTH: z
    .enum(['off'])
    .optional()
    .describe(
      '`off` allows a start without API keys, even if other machines can connect or there were API keys before.',
    ),
  PUBLISH: z
    .union([z.ipv4(), z.ipv6()], 'must be an IP address')
    .optional()
    .describe(
      'IP address at which a proxy or container publishes the service. Unless it is a loopback address, the service needs API keys. Unset: HOST.',
    ),
  OTEL_EXPORTER_OTLP_ENDPOINT: z
    .url({ protocol: /^https?$/, error: 'must be an http:// or https:// URL' })
    .optional()
    .describe('URL of the OpenTelemetry collector (OTLP over HTTP), without the path.'),
  OTEL_TRACES_SAMPLER: z
    .enum(SAMPLERS, `must be one of ${SAMPLERS.join(', ')}`)
    .default('parentbased_always_on')
    .describe('OpenTelemetry sampler.'),
  OTEL_TRACES_SAMPLER_ARG: z
    .string()
    .regex(/^(0(\.\d+)?|1(\.0+)?)$/, 'must be a number from 0 to 1')
    .transform(Number)
    .prefault('1')
    .describe('Share of requests that the samplers `traceidratio` and `parentbased_traceidratio` trace, from 0 to 1.'),
  OTEL_SERVICE_NAME: nonEmpty.max(100).default('item-integration').describe('Name of the service in traces.'),
  SHUTDOWN_GRACE_MS: integerOr(15_000, 100, 600_000).describe('Time limit for a graceful shutdown.'),
});

/** Settings with secrets. Each can be given as `<NAME>_FILE`, the path of a file with the value. */
export const SECRET_SETTINGS = [
  'REDIS_PASSWORD',
  'SENTINEL_PASSWORD',
  'REDIS_URL',
  'REDIS_TLS_CA',
  'PUSH_KEY',
  'ARCHIVE_ACCESS_KEY_ID',
  'ARCHIVE_SECRET_ACCESS_KEY',
  'HOLD_ACCESS_KEY_ID',
  'HOLD_SECRET_ACCESS_KEY',
  'STANDBY_ACCESS_KEY_ID',
  'STANDBY_SECRET_ACCESS_KEY',
] as const;

function isOneNode(text: string): boolean {
  const { hostname, pathname, username, password } = new URL(text);
  try {
    decodeURIComponent(username + password);
  } catch {
    return false;
  }
  return hostname !== '' && /^(\/\d{0,5})?$/.test(pathname);
}

/** Whether the text is valid PEM. Node ignores invalid parts silently. */
function isCertificates(text: string): boolean {
  const [, ...parts] = text.split('-----BEGIN');
  try {
    return parts.map((part) => new X509Certificate(`-----BEGIN${part}`)).length > 0;
  } catch {
    return false;
  }
}
