// A rejected webhook as it is kept: all that its signature can cover, and no credential that verifying does not need.
import { compress, decompress } from '../../lib/zstd.ts';
import { requestHeadOf } from './original.ts';
import { hasSlot } from './signing/template.ts';
import { isSignature } from './signing/auth-scheme.ts';
import type { Source } from './source.ts';
import { bodyOf, type Webhook } from './webhook.ts';

/** A record is this byte, four with the size of the rest, and the rest in zstd: a line of JSON, and the body. */
const FORMAT = 1;
const PREFIX_BYTES = 5;

type Head = Pick<Webhook, 'id' | 'method' | 'path' | 'headers' | 'headerNames' | 'query' | 'emptied'> & {
  readonly receivedMs: number;
  readonly urls: readonly string[];
  /** Only for a compressed body: its size. The decompressed one follows it. */
  readonly sentBytes?: number;
};

export type RejectedWebhook = { readonly webhook: Webhook; readonly receivedMs: number };

export function packWebhook({ webhook, receivedMs }: RejectedWebhook, source: Source): Buffer {
  const { id, method, path, headerNames = [], bytes, unpacked } = webhook;
  const isPacked = unpacked !== bytes;
  const head: Head = {
    id,
    receivedMs,
    method,
    path,
    headerNames,
    urls: webhook.urls(),
    ...withoutCredentials(webhook, source),
    ...(isPacked && { sentBytes: bytes.length }),
  };
  const plain = Buffer.concat([Buffer.from(`${JSON.stringify(head)}\n`), bytes, ...(isPacked ? [unpacked] : [])]);
  const prefix = Buffer.alloc(PREFIX_BYTES, FORMAT);
  prefix.writeUInt32BE(plain.length, 1);
  return Buffer.concat([prefix, compress(plain)]);
}

/** Credentials keep their names, so that the item says which ones were withheld. */
function withoutCredentials(webhook: Webhook, source: Source): Pick<Webhook, 'headers' | 'query' | 'emptied'> {
  const { headers, withheld = [] } = requestHeadOf(webhook, source, undefined);
  const signsQuery = source.signer?.ways.some((way) => isSignature(way) && hasSlot(way.signs, 'url')) === true;
  const emptied = withheld.filter((at) => !source.usedFields.has(at) && !(signsQuery && at.startsWith('query:')));
  const kept = Object.entries(webhook.headers).flatMap(([name, value]) => {
    const at = `header:${name}`;
    if (emptied.includes(at)) return [[name, '']];
    return Object.hasOwn(headers, name) || source.usedFields.has(at) ? [[name, value]] : [];
  });
  const fields = webhook.query.split('&').map((field) => {
    const [name] = new URLSearchParams(field).keys();
    return emptied.includes(`query:${name}`) ? field.replace(/=.*/s, '=') : field;
  });
  return { headers: Object.fromEntries(kept) as Webhook['headers'], query: fields.join('&'), emptied };
}

/** Null for a record that is damaged, or of a later format. */
export function unpackWebhook(record: Buffer): RejectedWebhook | null {
  const plain = plainOf(record);
  if (plain === null) return null;
  const end = plain.indexOf('\n');
  const { receivedMs, urls, sentBytes, ...head } = JSON.parse(plain.toString('utf8', 0, end)) as Head;
  const rest = plain.subarray(end + 1);
  const [bytes, unpacked] =
    sentBytes === undefined ? [rest, rest] : [rest.subarray(0, sentBytes), rest.subarray(sentBytes)];
  const body = bodyOf(unpacked, head.headers);
  return { webhook: { ...head, urls: () => urls, bytes, unpacked, body }, receivedMs };
}

function plainOf(record: Buffer): Buffer | null {
  if (record[0] !== FORMAT) return null;
  try {
    const size = record.readUInt32BE(1);
    const plain = decompress(record.subarray(PREFIX_BYTES), size);
    return plain.length === size ? plain : null;
  } catch {
    return null;
  }
}
