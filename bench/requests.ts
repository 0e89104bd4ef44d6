// The requests of a job as bytes.
import type { LoadJob } from './load-job.ts';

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

export function requestsOf({ work, url, seed }: LoadJob): () => string {
  const { host } = new URL(url);
  const post = (path: string, body: string): string =>
    `POST ${path} HTTP/1.1\r\nhost: ${host}\r\ncontent-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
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
