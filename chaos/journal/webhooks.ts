// Real events, which the clients post as signed webhooks. The journal has only their keys, from which the bytes follow.
import { createHmac, hash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { event } from '../../stack/events.ts';
import { asKeyed, dedupKeyIn } from './content-form.ts';

export const WEBHOOK_SOURCE = 'events';
const SECRET = 'the-secret-of-the-chaos-suite';

/** Returns the path of the sources file. The timeout lets a webhook wait as long as any other save. */
export function writeSources(dir: string): string {
  writeFileSync(join(dir, 'events.secret'), SECRET);
  const source = { timeout: '15s', verify: { scheme: 'github', secretFile: 'events.secret' } };
  const path = join(dir, 'sources.json');
  writeFileSync(path, JSON.stringify({ sources: { [WEBHOOK_SOURCE]: source } }));
  return path;
}

/** Event `n` of a run, in the form of the journal. */
export const asWebhook = (seed: number, n: number): string => asKeyed(`webhook ${seed} ${n}`);

export const isWebhook = (content: string): boolean => dedupKeyIn(content)?.startsWith('webhook ') === true;

const numbersOf = (content: string): number[] => (dedupKeyIn(content) ?? '').split(' ').slice(1).map(Number);

/** The text of the event, which becomes the content of its item. */
export function eventOf(content: string): string {
  const [seed = 0, n = 0] = numbersOf(content);
  return event(n, 'mix', seed).body;
}

/** Some are compressed, and some begin with a byte order mark. Their content then differs from their bytes. */
export function webhookOf(content: string): { readonly body: Buffer; readonly headers: Record<string, string> } {
  const key = dedupKeyIn(content) ?? '';
  const [, n = 0] = numbersOf(content);
  const text = eventOf(content);
  const isPacked = n % 4 === 1;
  const body = isPacked ? gzipSync(text) : Buffer.from(n % 4 === 2 ? `\ufeff${text}` : text);
  const signature = `sha256=${createHmac('sha256', SECRET).update(body).digest('hex')}`;
  const headers = { 'x-github-delivery': key, 'x-hub-signature-256': signature };
  return { body, headers: isPacked ? { ...headers, 'content-encoding': 'gzip' } : headers };
}

/** Stands for the bytes of a body, which would take too much memory. */
export const digestOfBody = (body: Buffer): string => hash('sha256', body, 'base64');
