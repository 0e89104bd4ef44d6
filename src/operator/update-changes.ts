// The changes since the previous release that can affect an installation, and how to tell whether they do.
import { fullNameOf, isLiveAt, type KeyRecord, OWN_SCOPE } from '../features/auth/key-file.ts';
import type { Config, Environment } from '../app/config.ts';
import type { Source } from '../features/sources/source.ts';
import type { SubscriptionConfig } from '../features/delivery/subscription-file.ts';

export type Installation = {
  readonly config: Config;
  /** Also has the settings that this version no longer knows. */
  readonly env: Environment;
  readonly keys: readonly KeyRecord[];
  /** These two are those of the files. `openRecords` opens those of the console and the API. */
  readonly sources: readonly Source[];
  readonly subscriptionConfigs: readonly SubscriptionConfig[];
};

/** `text` names what is affected, and the fix. `isLoss`: a handler, a filter or an alert gets less than before. */
export type Effect = {
  readonly text: string;
  readonly isLoss: boolean;
  /** A rollback cannot undo it. */
  readonly isIrreversible?: true;
};

type Change = {
  /** The first release that has it. Delete the entry when that is the previous release. */
  readonly since: string;
  readonly find?: (installation: Installation) => Effect[];
  /** For what no program can detect from here. Every update that it may apply to prints it. */
  readonly toCheck?: string;
  /** False if `toCheck` certainly does not apply. */
  readonly mayApply?: (installation: Installation) => boolean;
};

/** ops/compose/check-running.sh and check-update.sh look for those that only the host can see. */
export const CHANGES: readonly Change[] = [
  {
    since: '2.0.0',
    find: ({ env }) =>
      env['FORMER_METRICS']
        ? [
            {
              text: 'FORMER_METRICS is gone, with the label values that it added. Remove the setting, and use the current values in your queries: CHANGELOG.md lists them.',
              isLoss: env['FORMER_METRICS'] === 'on',
            },
          ]
        : [],
    toCheck:
      'In your own alerts and dashboards, query keeper_polls_total instead of keeper_looks_total, and file_invalid instead of api_key_reload_failures_total. content_lock_release_failures_total is gone.',
  },
  {
    since: '2.0.0',
    toCheck:
      'If you run Redis yourself, or restrict its user, first allow what ops/redis/users.acl has. Instances and archivers no longer start without a permission of their role.',
  },
  {
    since: '2.0.0',
    toCheck:
      'If you start Redis or the keepers yourself: after a failover, saves now continue only with a keeper, so run two on different machines. Remove REPLICA_PRIORITY and REPLICA_NO_FAILOVER, which turn the fence off.',
  },
  {
    since: '2.0.0',
    find: ({ keys }) =>
      keys.some(({ space }) => space !== undefined)
        ? keys
            .filter(({ scopes }) => scopes.includes('setup') && scopes.includes('items:read'))
            .map(({ id, client }) => ({
              text: `The API key ${id} of ${client} now uses all its scopes in any space, but needs the new scope spaces:delete to erase items there. To keep it out, replace it by one without the scope setup.`,
              isLoss: false,
            }))
        : [],
  },
  { since: '2.0.0', toCheck: 'GET /v1/status has no "problems" any more. Read "openProblems".' },
  {
    since: '2.0.0',
    toCheck: 'A batch or stream whose ?source= is no name of a source gets 422. Correct or remove that parameter.',
  },
  {
    since: '2.0.0',
    toCheck: 'The feed has no "contentOmitted" any more. Let its readers accept lines of up to 50 MB.',
  },
  {
    since: '2.0.0',
    toCheck:
      'Update our client in your programs: to the previous release before this update, and to this version only after it. Call "save" instead of "post" and "postBody".',
  },
  {
    since: '2.0.0',
    toCheck:
      'A further API key of a client now gets the limits of its newest key. Run "./items key list", and replace keys that have lost their space in a rotation.',
  },
  {
    since: '2.0.0',
    toCheck:
      'Every source now holds webhooks while Redis is slow or down, and then responds without an id. If a program needs an id in every 2xx, give its source "hold": false.',
  },
  {
    since: '2.0.0',
    toCheck:
      'Without a dedupKey, webhooks with the same body and another query are now different events. If the retries of a sender have another query, give its source "dedupKey": "body" right after the update.',
  },
  {
    since: '2.0.0',
    toCheck:
      'Without DURABILITY, saves now wait for the disks, which is slower. At REDIS_URL, set appendfsync always if Redis has an append-only file. DURABILITY=memory keeps the former behaviour, in which a power cut loses the last second.',
    mayApply: ({ env }) => !env['DURABILITY'],
  },
  {
    since: '2.0.0',
    toCheck:
      'If a managed Redis has replicas and refuses WAIT, nothing is saved until you set ACKS=0. Saves also wait for a missing replica until it is back or replaced, unless you set REPLICA_GRACE_MS. With either setting, a failover can lose items.',
    mayApply: ({ config }) => config.REDIS_URL !== undefined,
  },
  {
    since: '2.0.0',
    toCheck:
      'A stream gets its response after its last line. Allow for that in the timeouts of your programs and proxies, or send "Prefer: respond=while-sending".',
  },
  {
    since: '2.0.0',
    toCheck:
      'A batch or stream in which every item is rejected now gets 422. If a proxy redirects your programs, give them the final URL: our client no longer follows a redirect that would drop a body or pass on an API key. items undo exits with 4 if it finds none of the items.',
  },
  {
    since: '2.0.0',
    find({ keys }) {
      const names = keys
        .filter(isLiveAt(Date.now()))
        .filter(({ scopes }) => scopes.includes('items:write') && scopes.includes('items:read'))
        .map((key) => `${fullNameOf(key)} (${key.id})`);
      const text = `A new API key reads only what its client has saved. These keys still save and read the items of all clients of their space: ${names.join(', ')}. For each that belongs to a partner, replace items:read by ${OWN_SCOPE} in api-keys.json after the update. Undo that before a rollback.`;
      return names.length === 0 ? [] : [{ text, isLoss: false }];
    },
    toCheck:
      'If a script creates an API key that must read webhooks or the items of others, give it --scopes with items:read.',
  },
  {
    since: '2.0.0',
    find: ({ sources }) =>
      sources
        .filter(({ keyFor }) => keyFor !== undefined)
        .map(({ name }) => ({
          text: `New events of the source ${name} can have a longer dedupKey, so that different ones are no longer merged. Read the sender's id from the content, and import events without --dedup-key.`,
          isLoss: false,
        })),
    toCheck:
      'Sources in the console with the presets adyen, gitlab, google, jira, mailgun, pubsub, sns, telegram, twilio or woocommerce can give new events a longer dedupKey. Read the id of such an event from its content.',
  },
  {
    since: '2.0.0',
    find: ({ sources }) =>
      sources
        .filter(({ senderName, isNotice }) => senderName === 'microsoft-graph' && isNotice !== undefined)
        .map(({ name }) => ({
          text: `The source ${name} now saves each notification about a member that has no version, also a retry. Let its handlers expect that.`,
          isLoss: false,
        })),
  },
  {
    since: '2.0.0',
    toCheck:
      'Items now have "(withheld)" in place of the secret of their source, as with Microsoft Graph, Acrobat Sign and Mailgun. If a consumer checks that value, remove the check, or push with "as": "original". Rotate such a secret if others could read your items. The token of Notion is in the console, and no longer in an item.',
  },
  {
    since: '2.0.0',
    toCheck:
      'A query parameter that only another route takes, such as "after" in GET /v1/items, now gets 422, and ?space= with a space that the API key may not use gets 403. Correct or remove it. The alert ClientLosesItems replaces DuplicatesJump.',
  },
  {
    since: '2.0.0',
    toCheck:
      'On Kubernetes, set settings.ARCHIVE_URL and settings.HOLD_URL to a location or to none, or the upgrade stops.',
    mayApply: ({ env }) => env['KUBERNETES_SERVICE_HOST'] !== undefined,
  },
  { since: '2.0.0', toCheck: 'Finish interrupted imports before you update the "items" command.' },
  {
    since: '2.0.0',
    toCheck: '"items import" stops at a table that it can read in two ways. Try scheduled imports with --dry-run.',
  },
  {
    since: '2.0.0',
    toCheck:
      'If you have no API keys, requests other than webhooks now get 401 through a proxy or tunnel. Create API keys, or set AUTH=off.',
    mayApply: ({ keys }) => keys.length === 0,
  },
  { since: '2.0.0', toCheck: 'A subscription with "push" can no longer be pulled. Give your worker one of its own.' },
  {
    since: '2.0.0',
    toCheck:
      'Our client returns whole numbers that JavaScript would round as strings. In scripts, "items import" needs --deliver or --no-delivery for a complete export, and --type for events whose sender has their type in a header.',
  },
  {
    since: '2.0.0',
    toCheck:
      'Try scheduled imports of JSON files and workbooks with "items import --dry-run". They now stop at invalid bytes, and need --items or --sheet where records could be left out.',
  },
  {
    since: '2.0.0',
    toCheck:
      'Scripts that delete a subscription with undelivered events, or skip them with a seek to a time, must add acceptLoss (--accept-loss).',
  },
];
