// The settings of the push workers.
import { z } from 'zod';
import { type Environment, readSettings } from '../app/config.ts';
import { settingsSchema } from '../app/settings.ts';
import { type Proxy, proxyIn } from './proxy.ts';

const INSTANCES = 'must be up to 64 http:// or https:// URLs, separated by commas';

export const pushSchema = settingsSchema
  .pick({
    HOST: true,
    PORT: true,
    LOG_LEVEL: true,
    SUBSCRIPTIONS_FILE: true,
    SOURCES_FILE: true,
    PUSH_KEY: true,
    SETUP_KEY_FILE: true,
    PUSH_TARGETS: true,
    SHUTDOWN_GRACE_MS: true,
  })
  .extend({
    ITEMS_URL: z
      .url({ protocol: /^https?$/, error: 'must be the http:// or https:// URL of the instances' })
      .describe('URL of the instances, or of the load balancer in front of them. It is required.'),
    INSTANCE_URLS: z
      .string()
      .transform((text) => text.split(',').map((url) => url.trim()))
      .pipe(z.array(z.url({ protocol: /^https?$/, error: INSTANCES })).max(64, INSTANCES))
      .optional()
      .describe(
        'URLs of the single instances, separated by commas. A host name stands for all its IP addresses. Set it if `ITEMS_URL` is a load balancer: pushes cost less CPU if their pulls stay at one instance. Unset: `ITEMS_URL`.',
      ),
  });

export type PushConfig = Readonly<z.output<typeof pushSchema>> & { readonly proxy: Proxy | null };

/** Throws `ConfigError` like `loadConfig`. */
export function loadPushConfig(env: Environment, readFile: (path: string) => string): PushConfig {
  // Not in the schema: other programs share these two, also in lower case, and HTTP_PROXY would count as misspelled.
  const proxy = proxyIn(env['HTTPS_PROXY'] || env['https_proxy'], env['NO_PROXY'] || env['no_proxy']);
  return { ...readSettings(pushSchema, env, readFile), proxy };
}
