// The arguments and replies of save-items.lua. Only this file knows them.
import { readFileSync } from 'node:fs';
import type { ItemDetails, NewItem, Original } from '../../../../model/content.ts';
import { idBefore, positionOf } from '../../../../model/log-id.ts';
import { storedOriginal } from '../../../../model/original.ts';
import type { Contested, SaveCommand, SaveResult, VersionRequest } from '../../../../model/ports.ts';
import type { TokenKind } from '../../../../model/request-token.ts';
import type { ScriptCall } from '../../../../redis/confirm/confirmed-script.ts';
import { withObjects } from '../../../../redis/data/ids-in-lua.ts';
import {
  countsKey,
  expiredSourcesKey,
  firstSeenKey,
  keyLine,
  newRecordsKey,
  partitionKeys,
  partitionLockKey,
  placementOf,
  sentinelRecordKey,
  sentinelLockKey,
} from '../../../../redis/data/keys.ts';
import type { Shards } from '../../../../redis/data/shards.ts';
import {
  detailsText,
  hasExpired,
  kindCode,
  lazyFields,
  type RawFields,
  savedItem,
} from '../../../../redis/data/stream-entry.ts';
import { ByteWriter } from './byte-writer.ts';
import { erasedKeyStart } from './erased-note.ts';

const FILES = ['other-digest.lua', 'save-version.lua', 'save-items.lua'];
export const SAVE_SCRIPT = withObjects(
  FILES.map((name) => readFileSync(new URL(name, import.meta.url), 'utf8')).join('\n'),
);
export const IDEMPOTENCY_KEY_TTL_SECONDS = 24 * 60 * 60;
/** For how long a retry undoes no newer version. Each request has a record, so it is short where no program can repeat it. */
export const RETRY_WINDOW_SECONDS: Readonly<Record<TokenKind, number>> = {
  key: IDEMPOTENCY_KEY_TTL_SECONDS,
  batch: IDEMPOTENCY_KEY_TTL_SECONDS,
  // Stripe, Paddle and others retry for three days.
  event: 4 * 86_400,
  'random-key': 3_600,
  attempt: 300,
  random: 300,
};
/** Longer than a rejected webhook can be recovered. See `noteUnchanged` in save-version.lua. */
const UNCHANGED_NOTE_SECONDS = 8 * 86_400;
/** Of one item in the argument `batch`, with one requester. */
const EXPECTED_BYTES = 256;

/** A command with its content as `compressed` returns it. */
export type PackedCommand = { readonly command: SaveCommand; readonly packed: string | Buffer };
/** A command with the key of its lock, and the value with which this commit holds it: empty if it does not. */
export type LockedCommand = PackedCommand & { readonly lockKey: string; readonly lockValue: string };

/** What the script decided about an item, or why it could not. */
export type Decision = SaveResult | { readonly kind: 'unlocked' } | { readonly kind: 'moved'; readonly error: Error };

/** The reply for one item: the id of a new one, or else a list that begins with a kind. */
export type SaveReply = Buffer | [kind: Buffer, ...values: unknown[]];

/** The reply for the kinds `saved` and `duplicate`. */
type Found = [head: Buffer, fields?: Buffer[] | null, reused?: Buffer[] | null, unrecorded?: Buffer[] | null];

const FOUND = /^(saved|duplicate) (\S+) ([^ ]*) (.*)$/s;
const NONE: readonly string[] = [];

type Where = Pick<Shards, 'keyspace' | 'isCluster'>;

export function saveCall(commands: readonly LockedCommand[], { keyspace, isCluster }: Where): ScriptCall {
  const partitions: number[] = [];
  const batch = new ByteWriter(commands.length * EXPECTED_BYTES);
  const texts: (string | Buffer)[] = [];
  let request: { readonly original?: Original | undefined; readonly text: string | Buffer } = { text: '' };
  let last: VersionRequest['upload'] | undefined;
  for (const { command, packed, lockKey, lockValue } of commands) {
    const { identity, item, requesters, version } = command;
    const { partition, bucket } = placementOf(keyspace, identity);
    if (!partitions.includes(partition)) partitions.push(partition);
    batch.byte(partitions.indexOf(partition));
    batch.shortText(String(bucket));
    batch.hex(identity.hex);
    writeOther(batch, command.other);
    batch.shortText(lockKey);
    batch.shortText(lockValue);
    batch.shortText(kindCode(item.content));
    batch.text(detailsText(item.details));
    const receivedMs = item.original?.receivedMs;
    batch.shortText(receivedMs === undefined ? '' : `${receivedMs} ${erasedKeyStart(keyspace, partition)}`);
    batch.byte(requesters.length);
    batch.byte(Number(version !== undefined));
    if (version !== undefined) {
      const isSameRecord =
        version.upload.attempt === last?.attempt && version.upload.token === last.token && !isCluster;
      last = version.upload;
      const record = isSameRecord ? '' : recordOf(version, { keyspace, isCluster }, partition);
      writeVersion(batch, identity.versionMark ?? '', version, record);
      const arrivedMs = receivedMs ?? item.original?.arrivedMs;
      const note = arrivedMs && firstSeenKey(keyspace, isCluster ? partition : 0, identity.hex);
      batch.text(note ? `${arrivedMs} ${note} ${UNCHANGED_NOTE_SECONDS}` : '');
    }
    for (const { token, source, isIdempotencyKey } of requesters) {
      batch.shortText(token);
      batch.shortText(source);
      // In a cluster, another script has checked the idempotency keys.
      batch.shortText(isIdempotencyKey && !isCluster ? sentinelRecordKey(keyspace, token) : '');
    }
    // The events of a list share theirs.
    if (item.original !== request.original) request = { original: item.original, text: storedOriginal(item.original) };
    texts.push(packed, request.text);
  }
  const keysOf = (partition: number): string =>
    keyLine([
      ...partitionKeys(keyspace, partition),
      isCluster ? partitionLockKey(keyspace, partition) : sentinelLockKey(keyspace),
      expiredSourcesKey(keyspace, partition),
      keyspace.archived?.has(partition) === true ? '1' : '0',
      String(keyspace.buckets),
    ]);
  const clock = isCluster ? '' : countsKey(keyspace, 0);
  const ttl = String(IDEMPOTENCY_KEY_TTL_SECONDS);
  return { keys: [], args: [ttl, partitions.map(keysOf).join('\n'), clock, batch.bytes, ...texts], wantsBytes: true };
}

/** See `readOther` in other-digest.lua. */
function writeOther(batch: ByteWriter, other: SaveCommand['other']): void {
  if (other === undefined) return batch.byte(0);
  const kind = Buffer.from(other.kind === 'shared' ? 's' : 'p');
  const bytes = Buffer.concat([kind, Buffer.from(other.hex, 'hex'), Buffer.from(other.besideEvent ?? '')]);
  batch.byte(bytes.length);
  batch.hex(bytes.toString('hex'));
}

/** See `VERSION` in save-version.lua. */
function writeVersion(batch: ByteWriter, mark: string, version: VersionRequest, record: string): void {
  const { upload, mayBeSaved, arrivedMs, examined = '' } = version;
  batch.byte(mark.length / 2);
  batch.hex(mark);
  batch.text(record);
  batch.number(upload.line);
  batch.byte(Number(mayBeSaved) + 2 * Number(upload.wantsOnlyId) + 4 * Number(upload.isWhole === true));
  batch.shortText(arrivedMs === undefined ? '' : idBefore(`${Math.floor(arrivedMs)}-0`));
  batch.shortText(examined);
}

function recordOf({ upload, tokenKind }: VersionRequest, { keyspace, isCluster }: Where, partition: number): string {
  const key = firstSeenKey(keyspace, isCluster ? partition : 0, upload.token);
  const newRecords = isCluster ? newRecordsKey(keyspace, partition) : '-';
  return `${key} ${RETRY_WINDOW_SECONDS[tokenKind]} ${upload.attempt} ${newRecords}`;
}

/** The item of the command, with what the store has added to its details. */
function versionAt(
  kind: 'saved' | 'duplicate',
  id: unknown,
  added: ItemDetails,
  { requesters: [first], item }: SaveCommand,
  partition: number,
): Decision {
  return {
    kind,
    position: positionOf(String(id), partition),
    item: withDetails(item, Object.assign({}, item.details, added)),
    source: first?.source ?? '',
    token: kind === 'saved' ? (first?.token ?? '') : '',
    reused: NONE,
    unrecorded: NONE,
  };
}

export function decisionIn(reply: SaveReply, command: SaveCommand, partition: number): Decision {
  const { requesters, item } = command;
  if (Buffer.isBuffer(reply)) {
    const [first] = requesters;
    if (first === undefined) throw new Error('an item was saved without a claim');
    const { source, token } = first;
    const position = positionOf(reply.toString(), partition);
    return { kind: 'saved', position, item, source, token, reused: NONE, unrecorded: NONE };
  }
  const kind = reply[0].toString();
  const found = FOUND.exec(kind);
  if (found !== null) {
    const [, fields, reused, unrecorded] = reply as Found;
    return {
      kind: found[1] === 'saved' ? 'saved' : 'duplicate',
      position: positionOf(found[2] as string, partition),
      item: fields == null ? item : itemIn(lazyFields(fields)),
      source: found[3] as string,
      token: found[4] as string,
      reused: reused?.map(String) ?? NONE,
      unrecorded: unrecorded?.map(String) ?? NONE,
    };
  }
  const values = reply.slice(1);
  switch (kind) {
    case 'version': {
      const [id, versionNumber, previous] = values as [Buffer, number, Buffer?];
      const added =
        previous === undefined
          ? { versionNumber }
          : { versionNumber, previousId: `${previous.toString()}-${partition}` };
      return versionAt('saved', id, added, command, partition);
    }
    case 'unchanged':
      return versionAt('duplicate', values[0], { versionNumber: values[1] as number }, command, partition);
    case 'contested': {
      const [id, since, isRetry, content] = values;
      const position = positionOf(String(id), partition);
      return {
        kind,
        position,
        since: String(since),
        isRetry: isRetry === 1,
        content: String(content) as Contested['content'],
      };
    }
    case 'unlocked':
    case 'key_reused':
    case 'full':
    case 'postponed':
      return { kind };
    case 'erased':
    case 'damaged':
      return { kind, position: positionOf(String(values[0]), partition) };
    case 'moved':
      return { kind, error: new Error(String(values[0])) };
    default:
      throw new Error(`the save script replied "${kind}"`);
  }
}

const withDetails = ({ content, original }: NewItem, details: ItemDetails): NewItem =>
  original === undefined ? { content, details } : { content, details, original };

const itemIn = (fields: RawFields): NewItem | null => (hasExpired(fields) ? null : savedItem(fields));
