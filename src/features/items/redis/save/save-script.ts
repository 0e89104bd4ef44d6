// The arguments and replies of save-items.lua. Only this file knows them.
import { readFileSync } from 'node:fs';
import type { NewItem } from '../../../../model/content.ts';
import { positionOf } from '../../../../model/log-id.ts';
import { storedOriginal } from '../../../../model/original.ts';
import type { SaveCommand, SaveResult } from '../../../../model/ports.ts';
import type { ScriptCall } from '../../../../redis/confirm/confirmed-script.ts';
import { withIds } from '../../../../redis/data/ids-in-lua.ts';
import {
  countsKey,
  expiredSourcesKey,
  keyLine,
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

const FILES = ['other-digest.lua', 'save-items.lua'];
export const SAVE_SCRIPT = withIds(
  FILES.map((name) => readFileSync(new URL(name, import.meta.url), 'utf8')).join('\n'),
);
export const IDEMPOTENCY_KEY_TTL_SECONDS = 24 * 60 * 60;
/** Of one item in the argument `batch`, with one requester. */
const EXPECTED_BYTES = 256;

/** A command with its content as `compressed` returns it. */
export type PackedCommand = { readonly command: SaveCommand; readonly packed: string | Buffer };
/** A command with the key of its lock, and the value with which this commit holds it: empty if it does not. */
export type LockedCommand = PackedCommand & { readonly lockKey: string; readonly lockValue: string };

/** What the script decided about an item, or why it could not. */
export type Decision = SaveResult | { readonly kind: 'unlocked' } | { readonly kind: 'moved'; readonly error: Error };

/** The reply for one item: the id of a new one, or else a kind and its values. */
export type SaveReply = Buffer | [kind: Buffer, ...values: unknown[]];

/** The values of the kinds `saved` and `duplicate`. */
type Found = [id: Buffer, source: Buffer, token: Buffer, reused: Buffer[], unrecorded?: Buffer[], fields?: Buffer[]];

export function saveCall(
  commands: readonly LockedCommand[],
  { keyspace, isCluster }: Pick<Shards, 'keyspace' | 'isCluster'>,
): ScriptCall {
  const partitions: number[] = [];
  const batch = new ByteWriter(commands.length * EXPECTED_BYTES);
  const texts: (string | Buffer)[] = [];
  for (const { command, packed, lockKey, lockValue } of commands) {
    const { identity, item, requesters } = command;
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
    for (const { token, source, isIdempotencyKey } of requesters) {
      batch.shortText(token);
      batch.shortText(source);
      // In a cluster, another script has checked the idempotency keys.
      batch.shortText(isIdempotencyKey && !isCluster ? sentinelRecordKey(keyspace, token) : '');
    }
    texts.push(packed, storedOriginal(item.original));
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

export function decisionIn(reply: SaveReply, { requesters, item }: SaveCommand, partition: number): Decision {
  if (Buffer.isBuffer(reply)) {
    const [first] = requesters;
    if (first === undefined) throw new Error('an item was saved without a claim');
    const { source, token } = first;
    const position = positionOf(reply.toString(), partition);
    return { kind: 'saved', position, item, source, token, reused: [], unrecorded: [] };
  }
  const [name, ...values] = reply;
  const kind = name.toString();
  switch (kind) {
    case 'saved':
    case 'duplicate': {
      const [id, source, token, reused, unrecorded = [], fields] = values as Found;
      return {
        kind,
        position: positionOf(id.toString(), partition),
        item: fields === undefined ? item : itemIn(lazyFields(fields)),
        source: source.toString(),
        token: token.toString(),
        reused: reused.map(String),
        unrecorded: unrecorded.map(String),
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

const itemIn = (fields: RawFields): NewItem | null => (hasExpired(fields) ? null : savedItem(fields));
