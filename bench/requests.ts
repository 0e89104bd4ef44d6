// The requests of a job as bytes.
import { randomUUID } from 'node:crypto';
import { event } from '../stack/events.ts';
import type { LoadJob } from './load-job.ts';
import { signatureOf, SOURCE } from './webhook-sender.ts';

/** New contents, in order: letters, digits and hyphens, so that they have as many bytes as characters. */
export function contentsOf(contentBytes: number, seed: string): () => string {
  const filling = 'abcdefghijklmnop'.repeat(contentBytes / 16 + 1);
  let n = 0;
  return () => {
    const name = `${seed}-${n++}-`;
    // Never shorten it, because contents must be unique.
    return name + filling.slice(0, Math.max(0, contentBytes - name.length));
  };
}

/** An object with one text has as many bytes as the text alone would have. */
const AROUND_TEXT = '{"order":"","paid":true,"total":49.9}'.length;

/** Events of a shop and a code host, 9 KB on average, without their first brace. Making one takes longer than saving it. */
let events: Buffer[] | undefined;
const EVENTS = 500;

/** New events: each has a field of its own before those of a prepared one. */
function eventsOf(seed: string): () => readonly [start: string, rest: Buffer] {
  events ??= Array.from({ length: EVENTS }, (_, n) =>
    Buffer.from(event(n, n % 2 === 0 ? 'shop' : 'code').body.slice(1)),
  );
  const prepared = events;
  let n = 0;
  return () => [`{"run":"${seed}-${n}",`, prepared[n++ % EVENTS] as Buffer];
}

const headOf = (host: string, path: string, bytes: number, headers = ''): string =>
  `POST ${path} HTTP/1.1\r\nhost: ${host}\r\ncontent-type: application/json\r\ncontent-length: ${bytes}\r\n${headers}\r\n`;

export function webhooksOf(host: string, seed: string, { source = SOURCE, headers: further = '' } = {}): () => Buffer {
  const next = eventsOf(seed);
  return () => {
    const [start, rest] = next();
    const headers =
      'user-agent: GitHub-Hookshot/0a1b2c3\r\naccept: */*\r\nx-github-event: push\r\nx-github-hook-id: 512345678\r\n' +
      `x-github-delivery: ${randomUUID()}\r\nx-hub-signature-256: ${signatureOf(start, rest)}\r\n`;
    const head = headOf(host, `/v1/sources/${source}`, start.length + rest.length, further + headers);
    return Buffer.concat([Buffer.from(head + start), rest]);
  };
}

function eventItemsOf(host: string, seed: string): () => Buffer {
  const next = eventsOf(seed);
  return () => {
    const [start, rest] = next();
    const before = `{"content":${start}`;
    const head = headOf(host, '/v1/items', before.length + rest.length + 1);
    return Buffer.concat([Buffer.from(head + before), rest, Buffer.from('}')]);
  };
}

export function requestsOf({ work, url, seed }: LoadJob): () => string | Buffer {
  const { host } = new URL(url);
  if (work.kind === 'repeated') {
    const requests = Array.from({ length: work.events }, eventItemsOf(host, seed));
    let n = 0;
    return () => requests[n++ % requests.length] as Buffer;
  }
  if (!('contentBytes' in work)) return work.kind === 'webhook' ? webhooksOf(host, seed) : eventItemsOf(host, seed);
  const post = (path: string, body: string): string => headOf(host, path, body.length) + body;
  const next = contentsOf(work.contentBytes, seed);
  const item = (): string => `{"content":"${next()}"}`;
  if (work.kind === 'batch')
    return () => post('/v1/items/batch', `{"items":[${Array.from({ length: work.items }, item).join(',')}]}`);
  if (work.as === undefined) return () => post('/v1/items', item());
  const nextText = contentsOf(work.contentBytes - AROUND_TEXT, seed);
  const object = (): string => `{"order":"${nextText()}","paid":true,"total":49.9}`;
  if (work.as === 'object') return () => post('/v1/items', `{"content":${object()}}`);
  const nextKey = contentsOf(0, seed);
  if (work.as === 'keyed') return () => post('/v1/items', `{"content":${object()},"dedupKey":"${nextKey()}"}`);
  return () => post(`/v1/sources/${work.as}`, object());
}
