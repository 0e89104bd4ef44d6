// Sources and webhooks for tests, without files.
import { FileError } from '../../src/access/json-file.ts';
import type { Webhook } from '../../src/sources/webhook.ts';
import { readSources, type Source } from '../../src/sources/source-file.ts';

/** The sources in a file with this text; `secrets` are the other files. Throws `FileError`. */
export function sourcesIn(text: string, secrets: Readonly<Record<string, string>> = {}, needsVerify = false) {
  const files: Record<string, string> = { '/etc/sources.json': text, ...secrets };
  return readSources('/etc/sources.json', needsVerify, (path) => {
    const found = files[path];
    if (found === undefined) throw new FileError('it cannot be read: ENOENT');
    return found;
  });
}

/** One source with this entry in the file. */
export function sourceWith(entry: object, secret = 'a-secret'): Source {
  const sources = sourcesIn(JSON.stringify({ sources: { one: entry } }), { '/etc/secret': secret });
  const [source] = sources.values();
  if (source === undefined) throw new Error('the file has no source');
  return source;
}

export function webhook({
  body = '',
  query = '',
  ...rest
}: Partial<Record<'body' | 'query' | 'method', string>> & {
  headers?: Webhook['headers'];
}): Webhook {
  return {
    id: 'webhook-1',
    method: 'POST',
    headers: {},
    ...rest,
    query: new URLSearchParams(query),
    body: Buffer.from(body),
  };
}
