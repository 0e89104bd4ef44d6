// Real events, which the clients post as signed webhooks. The journal has only their keys, from which the bytes follow.
import { createHmac, hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { event } from '../../stack/events.ts';
import { asKeyed, dedupKeyIn } from './content-form.ts';

export const WEBHOOK_SOURCE = 'events';
const KEY_HEADER = 'x-github-delivery';
const SECRET = 'the-secret-of-the-chaos-suite';

const verify = { scheme: 'github', secretFile: 'events.secret' };
/** Those of the sender that never repeats. */
const SENDER_SOURCES = {
  keyed: { verify },
  // Each webhook is another event, so the index alone would not keep a copy from being saved twice.
  deliveries: { verify, dedupKey: 'delivery', headers: [KEY_HEADER] },
  lists: { verify, items: 'body:/*', dedupKey: 'body:/id' },
  removed: { verify },
  loud: { verify },
};
/** Each webhook of `loud` blocks its instance for this long. So a burst that the checker can follow overloads any machine. */
export const LOUD_COST_MS = 30;
export type SenderSource = keyof typeof SENDER_SOURCES;

export type Webhook = { readonly body: Buffer; readonly headers: Record<string, string> };

/** Returns the path of the sources file. The timeout lets a webhook of the clients wait as long as any other save. */
export function writeSources(dir: string, without?: SenderSource): string {
  writeFileSync(join(dir, 'events.secret'), SECRET);
  const all = Object.entries({ [WEBHOOK_SOURCE]: { timeout: '15s', verify }, ...SENDER_SOURCES });
  const path = join(dir, 'sources.json');
  writeFileSync(path, JSON.stringify({ sources: Object.fromEntries(all.filter(([name]) => name !== without)) }));
  return path;
}

/** Event `n` of a run, in the form of the journal. */
export const asWebhook = (seed: number, n: number, source?: SenderSource): string =>
  asKeyed(`webhook ${seed} ${n}${source === undefined ? '' : ` ${source}`}`);

export const sourceOf = (content: string): string => dedupKeyIn(content)?.split(' ')[3] ?? WEBHOOK_SOURCE;

/** The fields of an item that say which event it is. */
export type Keyed = { readonly dedupKey?: string; readonly headers?: Readonly<Record<string, string>> };

/** The key under which the journal has an item. For the source `deliveries`, the service makes up another one. */
export function keyOf({ dedupKey, headers }: Keyed): string | undefined {
  const sent = headers?.[KEY_HEADER];
  return sent !== undefined && sourceOf(asKeyed(sent)) === 'deliveries' ? sent : dedupKey;
}

export const isWebhook = (content: string): boolean => dedupKeyIn(content)?.startsWith('webhook ') === true;

const numbersOf = (content: string): number[] => (dedupKeyIn(content) ?? '').split(' ').slice(1).map(Number);

/** The text of the event, which becomes the content of its item. */
export function eventOf(content: string): string {
  const [seed = 0, n = 0] = numbersOf(content);
  if (sourceOf(content) !== 'lists') return event(n, 'mix', seed).body;
  return `{"id":"${dedupKeyIn(content)}","event":${event(n, 'small', seed).body}}`;
}

/** Some are compressed, and some begin with a byte order mark. Their content then differs from their bytes. */
export function webhookOf(content: string): Webhook {
  if (sourceOf(content) === 'lists') return webhookWith([content]);
  const key = dedupKeyIn(content) ?? '';
  const [, n = 0] = numbersOf(content);
  const text = eventOf(content);
  const isPacked = n % 4 === 1;
  const body = isPacked ? gzipSync(text) : Buffer.from(n % 4 === 2 ? `\ufeff${text}` : text);
  const headers = signed(body, key);
  return { body, headers: isPacked ? { ...headers, 'content-encoding': 'gzip' } : headers };
}

/** One webhook with these events. Each event of a list is stored with the body that it would have alone. */
export function webhookWith(contents: readonly string[]): Webhook {
  const [first = ''] = contents;
  if (sourceOf(first) !== 'lists') return webhookOf(first);
  const body = Buffer.from(`[${contents.map(eventOf).join(',')}]`);
  return { body, headers: signed(body, dedupKeyIn(first) ?? '') };
}

const signed = (body: Buffer, key: string): Webhook['headers'] => ({
  [KEY_HEADER]: key,
  'x-hub-signature-256': `sha256=${createHmac('sha256', SECRET).update(body).digest('hex')}`,
});

/** Stands for the bytes of a body, which would take too much memory. */
export const digestOfBody = (body: Buffer): string => hash('sha256', body, 'base64');
