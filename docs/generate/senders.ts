// Generates docs/reference/senders.md from the presets, and from what the console says about each secret.
import { guideOf } from '../../console/src/setup/sender-guides.ts';
import type { KeyPart } from '../../src/features/sources/dedup-key.ts';
import { SENDER_NAMES } from '../../src/features/sources/known-entries.ts';
import { hasSlot } from '../../src/features/sources/signing/template.ts';
import { isSignature, timesOf, type AuthScheme } from '../../src/features/sources/signing/auth-scheme.ts';
import type { Source } from '../../src/features/sources/source.ts';
import { sourceOf } from '../../src/features/setup/definition.ts';
import { code, page, table } from './markdown.ts';

/** Other names under which people look for a sender. */
const ALSO: Readonly<Record<string, string>> = {
  discord: 'webhook events',
  firehose: 'Amazon Data Firehose',
  google: 'Calendar, Drive',
  meta: 'WhatsApp, Messenger, Instagram',
  'microsoft-graph': 'also SharePoint',
  pubsub: 'Google Pub/Sub',
  sns: 'Amazon SNS',
  'standard-webhooks': 'also Svix',
  x: 'formerly Twitter',
};

const INTRODUCTION = `For these senders, a [source](../webhooks.md) needs only the secret. Choose the sender in [the console](../console.md), or name \`scheme\` and \`secretFile\` in the file:

\`\`\`json
{ "sources": { "payments": { "verify": { "scheme": "stripe", "secretFile": "stripe.secret" } } } }
\`\`\`

The service answers the sender's verification handshake, and responds to events as the sender expects. [Fields](fields.md#source) that you set replace those of the preset. If you set \`dedupKey\` or \`ignore\`, the preset's rule for duplicates does not apply.

- **Verified by** says what proves the sender. An HMAC or public key covers the parts that are named, and a signed time must be that recent. **With a token or password, no signature is checked**: whoever knows the secret can post anything, so use HTTPS.
- **Duplicates by** says when two webhooks are the same event. A name that begins with a slash is a field of the body, and any other name is a header. An event without its id is compared by its content, except in [some modes of GitLab and Pub/Sub](../senders.md#notes-on-single-senders).
- **Headers in the item** are part of the item's JSON. All other headers, except credentials, are in its original request.`;

const pointer = (path: readonly string[]): string => code(`/${path.join('/')}`);

function durationOf(ms: number): string {
  const minutes = ms / 60_000;
  return minutes < 1_440 ? `${minutes} min` : `${minutes / 1_440} d`;
}

function checkOf(way: AuthScheme): string {
  if (!isSignature(way)) return way.kind === 'basic' ? 'password' : 'token';
  const covered = [
    hasSlot(way.signs, 'url') && 'URL',
    hasSlot(way.signs, 'whole') || hasSlot(way.signs, 'form') ? 'body' : 'some fields',
    timesOf(way).length > 0 && `time (${durationOf(way.toleranceMs)})`,
  ];
  return `${way.kind === 'hmac' ? 'HMAC' : 'public key'}: ${covered.filter(Boolean).join(', ')}`;
}

function whereIs(at: KeyPart): string {
  if (at.place === 'body') return pointer(at.path);
  if (at.place === 'header') return code(at.name);
  if (at.place === 'path') return 'the path';
  if (at.place === 'query') return code(`?${at.name}`);
  return at.place === 'whole' ? 'content' : 'nothing: always new';
}

/** Reads a webhook that has all optional parts. Pub/Sub has these headers only in another mode. */
const readUsual = (at: KeyPart): string | null =>
  at.place === 'header' && at.name.startsWith('x-goog-pubsub-') ? null : 'present';

function comparisonOf({ key: usual, keyFor, ignored, items, signer }: Source): string {
  const key = keyFor?.(usual, readUsual) ?? usual;
  const isStandard = signer?.ways.some((way) => isSignature(way) && way.secretEncoding === 'whsec') === true;
  const content = ignored.length === 0 ? 'content' : `content without ${ignored.map(pointer).join(', ')}`;
  const rule = key?.map(whereIs).join(', ') ?? (isStandard ? code('webhook-id') : content);
  return items === null ? rule : `each event in ${pointer(items)}: ${rule}`;
}

function rowOf(name: string): string[] {
  const source = sourceOf(name, { verify: { scheme: name } }, []);
  const ways = (source.signer?.ways ?? []).filter((way) => !isSignature(way) || way.isOutdated !== true);
  return [
    name in ALSO ? `${code(name)} (${ALSO[name]})` : code(name),
    guideOf(name).secret,
    [...new Set(ways.map(checkOf))].join('; or '),
    comparisonOf(source),
    source.headers.map(code).join(', '),
  ];
}

export const sendersPage = (): string =>
  page(
    'Sender presets',
    INTRODUCTION,
    table(['`scheme`', 'Secret', 'Verified by', 'Duplicates by', 'Headers in the item'], SENDER_NAMES.map(rowOf)),
  );
