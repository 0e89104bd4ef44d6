// Sources and webhooks for tests, without files.
import { FileError } from '../../src/lib/json-file/json-file.ts';
import { Body } from '../../src/model/body/body.ts';
import { verify } from '../../src/features/sources/signing/verify.ts';
import { readSources, type Source } from '../../src/features/sources/source-file.ts';
import type { Webhook } from '../../src/features/sources/webhook.ts';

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
  ...rest
}: Partial<Pick<Webhook, 'query' | 'method' | 'headers' | 'id'>> & { body?: string | Buffer }): Webhook {
  const bytes = Buffer.from(body);
  return {
    id: 'webhook-1',
    method: 'POST',
    headers: {},
    query: '',
    urls: () => [],
    ...rest,
    bytes,
    unpacked: bytes,
    body: Body.ofRequest(bytes, String(rest.headers?.['content-type'] ?? '')),
  };
}

/** The secret that the webhook proves to know, or null. */
export function secretOf({ signer }: Source, sent: Webhook, nowMs: number): string | null {
  const proof = signer === null ? 'wrong' : verify(signer, sent, nowMs);
  return typeof proof === 'string' ? null : (signer?.secrets[proof.secret ?? 0] ?? '');
}
