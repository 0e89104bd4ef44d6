// Schemas of the status of the service, and of what an API key may do.
import { z } from 'zod';
import { KNOWN_SCOPES } from '../../../features/auth/key-file.ts';
import { text, time } from './common-schemas.ts';
import { itemId } from './item-schemas.ts';
import { openProblems } from './notice-schemas.ts';
import { name } from './subscription-schemas.ts';

const may = z.boolean();
export const access = z
  .strictObject({
    needsKey: z.boolean().meta({ description: 'False if the service has no API keys.' }),
    publicUrl: text('The setting PUBLIC_URL: where senders reach the service.').nullable(),
    now: time.meta({ description: 'By the clock of the service.' }),
    client: z.string().nullable(),
    keyId: z.string().nullable(),
    space: text('The one that this request acts in.').nullable(),
    spaces: z.array(name).nullable().meta({
      description: 'The spaces of all API keys, sources and subscriptions. Null unless it may act in any space.',
    }),
    scopes: z.array(z.enum(KNOWN_SCOPES)),
    subscriptions: z.array(name).nullable().meta({ description: 'The only ones that it may use; null for all.' }),
    may: z.strictObject({ save: may, read: may, erase: may, deliver: may, manage: may, watch: may, setup: may }),
  })
  .meta({ id: 'Access' });

export const status = z
  .looseObject({
    version: text('Of the instance that answered.'),
    commit: text('The first seven digits of its commit. Null if it was built without git.').nullable(),
    openProblems,
    holding: z
      .strictObject({
        webhooks: z.int().nonnegative(),
        since: time.nullable().meta({ description: 'When the oldest one came.' }),
      })
      .nullable()
      .meta({ description: 'The webhooks that wait on disk for Redis. Null without `HOLD_URL`.' }),
    backup: z
      .object({
        at: z.iso
          .datetime()
          .nullable()
          .meta({ description: 'When the last backup began. Null if there never was one.' }),
        drillAt: z.iso
          .datetime()
          .nullable()
          .meta({ description: 'When a drill last proved a backup. Null if none has.' }),
      })
      .nullable()
      .meta({ description: 'Null with a managed Redis, and until Redis has answered.' }),
  })
  .meta({ id: 'Status' });

export const testNotice = z.strictObject({ id: itemId, subscriptions: z.array(name) });

export const outage = z.strictObject({
  problems: openProblems,
  consoleOrigin: text('Where links in notices lead.').nullable(),
  isPassive: z.literal(true).optional().meta({ description: 'Another site is the active one.' }),
  mutedUntil: z
    .record(z.string(), time)
    .optional()
    .meta({ description: 'The subscriptions of notices that are paused for a while, each with the end.' }),
});
