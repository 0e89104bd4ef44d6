// The files of held webhooks: one zstd frame, with a JSON line for each webhook. docs/reference/file-formats.md describes them.
import type { StoredFile } from '../../lib/object-store/file-store.ts';
import { endingFor, hasChecksumOf } from '../../lib/object-store/checked-name.ts';
import { type Content, EncodedContent, type ItemDetails, type NewItem } from '../../model/content.ts';
import { parseInSteps } from '../../model/json/parse-in-steps.ts';
import type { LateItem, LateWebhook } from '../../model/late-webhook.ts';
import { encoded, joined } from '../../model/long-text.ts';
import { originalText, readOriginal } from '../../model/original.ts';
import { atOnce, inSlices, type Steps } from '../../lib/slices.ts';
import { compress, decompressAside } from '../../lib/zstd.ts';

export const HELD = 'held';
export const FORMAT = 1;
/** Of a line with a version of an object. 1.3.1 would save that as an ordinary item, and now leaves its file to others. */
const FORMAT_OF_VERSIONS = 2;
const NAME = /^held\/(\d{15})_(\d+)_(\d+)_(\w+)_[0-9a-f]{16}_[0-9a-f]{8}\.ndjson\.zst$/;

/** What the name says, so that a listing is enough to count and order the webhooks. */
export type HeldFile = StoredFile & {
  /** When its oldest webhook arrived, in milliseconds since 1970. */
  readonly sinceMs: number;
  readonly webhooks: number;
  readonly plainBytes: number;
  /** The data that its webhooks belong to, see label.ts. */
  readonly owner: string;
};

export type HeldLine = { readonly receivedMs: number; readonly bytes: Buffer };

type WrittenItem = { kind: Content['kind']; content: string; details: ItemDetails; original?: string };
type WrittenWebhook = Pick<LateWebhook, 'source' | 'request'> & {
  format: number;
  receivedAt: string;
  items: (WrittenItem & {
    token: string;
    eventToken?: string | undefined;
    earlier: WrittenItem[];
    whole?: WrittenItem[];
  })[];
};

const written = ({ content, details, original }: NewItem): WrittenItem => ({
  kind: content.kind,
  content: content.text,
  details,
  ...(original !== undefined && { original: originalText(original) }),
});

export const lineOf = (webhook: LateWebhook): HeldLine => atOnce(lineSteps(webhook));

/** The same as `lineOf`, with a step for each item. */
export function* lineSteps({ source, receivedMs, request, items }: LateWebhook): Steps<HeldLine> {
  const head: WrittenWebhook = {
    format: items.some(({ item }) => item.details.versionOf !== undefined) ? FORMAT_OF_VERSIONS : FORMAT,
    receivedAt: new Date(receivedMs).toISOString(),
    source,
    request,
    items: [],
  };
  const parts: (string | Buffer)[] = [JSON.stringify(head).slice(0, -']}'.length)];
  for (const [index, { item, token, eventToken, earlier, whole }] of items.entries()) {
    if (index > 0) yield;
    const one: WrittenWebhook['items'][number] = {
      token,
      eventToken,
      ...written(item),
      earlier: earlier.map(written),
      ...(whole && { whole: whole.map(written) }),
    };
    parts.push(Buffer.from((index > 0 ? ',' : '') + JSON.stringify(one)));
  }
  return { receivedMs, bytes: yield* joined([...parts, ']}\n']) };
}

export const plainOf = (lines: readonly HeldLine[]): Buffer => Buffer.concat(lines.map((line) => line.bytes));

/** `bytes` are the lines, compressed. */
export function newHeldFile(
  lines: readonly HeldLine[],
  owner: string,
  bytes = compress(plainOf(lines)),
): { file: HeldFile; bytes: Buffer } {
  const plainBytes = lines.reduce((sum, line) => sum + line.bytes.length, 0);
  const sinceMs = lines.reduce((oldest, line) => Math.min(oldest, line.receivedMs), Infinity);
  const name = `${HELD}/${String(sinceMs).padStart(15, '0')}_${lines.length}_${plainBytes}_${owner}${endingFor(bytes)}`;
  return {
    file: { name, size: bytes.length, sinceMs, webhooks: lines.length, plainBytes, owner },
    bytes,
  };
}

/** Null for a file that another program has left. */
export function heldFileIn({ name, size }: StoredFile): HeldFile | null {
  const [, sinceMs, webhooks, plainBytes, owner] = NAME.exec(name) ?? [];
  if (owner === undefined) return null;
  return { name, size, sinceMs: Number(sinceMs), webhooks: Number(webhooks), plainBytes: Number(plainBytes), owner };
}

/** The webhooks of a file, or why they cannot be read. */
export async function webhooksIn(file: HeldFile, bytes: Buffer): Promise<LateWebhook[] | 'damaged' | 'newer'> {
  if (!hasChecksumOf(file.name, bytes)) return 'damaged';
  try {
    const webhooks = await inSlices(readLines(await decompressAside(bytes, file.plainBytes)));
    return webhooks === 'newer' || webhooks.length === file.webhooks ? webhooks : 'damaged';
  } catch {
    return 'damaged';
  }
}

function* readLines(plain: Buffer): Steps<LateWebhook[] | 'newer'> {
  const webhooks: LateWebhook[] = [];
  for (let start = 0, end; (end = plain.indexOf('\n', start)) !== -1; start = end + 1) {
    const line = (yield* parseInSteps(plain.subarray(start, end))) as WrittenWebhook;
    if (line.format !== FORMAT && line.format !== FORMAT_OF_VERSIONS) return 'newer';
    const items: LateItem[] = [];
    for (const one of line.items)
      items.push({
        item: yield* itemIn(one),
        token: one.token,
        ...(one.eventToken && { eventToken: one.eventToken }),
        earlier: yield* itemsIn(one.earlier),
        ...(one.whole && { whole: yield* itemsIn(one.whole) }),
      });
    webhooks.push({ source: line.source, receivedMs: Date.parse(line.receivedAt), request: line.request, items });
  }
  return webhooks;
}

function* itemIn({ kind, content, details, original }: WrittenItem): Steps<NewItem> {
  yield;
  return {
    content: new EncodedContent(kind, yield* encoded(content)),
    details,
    ...(original !== undefined && { original: yield* readOriginal(original) }),
  };
}

function* itemsIn(all: readonly WrittenItem[]): Steps<NewItem[]> {
  const items: NewItem[] = [];
  for (const one of all) items.push(yield* itemIn(one));
  return items;
}
