// The arguments and replies of save-items.lua. Only this file knows them.
import { readFileSync } from 'node:fs';
import type { SaveCommand, Verdict } from '../../items/ports.ts';
import type { ScriptCall } from '../confirm/confirmed-script.ts';
import {
  countsKey,
  keyLine,
  partitionKeys,
  partitionLockKey,
  placeOf,
  recordKeyInSet,
  setLockKey,
} from '../data/keys.ts';
import type { Shards } from '../data/shards.ts';
import {
  detailsText,
  type EntryFields,
  hasExpired,
  kindCode,
  originalText,
  positionOf,
  savedItem,
} from '../data/stream-entry.ts';
import { ByteWriter } from './byte-writer.ts';

export const SAVE_SCRIPT = readFileSync(new URL('save-items.lua', import.meta.url), 'utf8');
export const IDEMPOTENCY_KEY_TTL_SECONDS = 24 * 60 * 60;
/** Of one item in the argument `batch`, with one claim. */
const EXPECTED_BYTES = 256;

/** A command with the key of its lock, and the value with which this commit holds it: empty if it does not. */
export type LockedCommand = { readonly command: SaveCommand; readonly lockKey: string; readonly lockValue: string };

/** What the script decided about an item, or why it could not. */
export type Decision = Verdict | { readonly kind: 'unlocked' } | { readonly kind: 'moved'; readonly error: Error };

export type SaveReply =
  | string
  | [
      kind: 'saved' | 'duplicate',
      id: string,
      source: string,
      token: string,
      reused: string[],
      unrecorded?: string[],
      fields?: EntryFields,
    ]
  | ['unlocked' | 'key_reused' | 'full' | 'postponed']
  | ['damaged', id: string]
  | ['moved', error: string];

export function saveCall(
  commands: readonly LockedCommand[],
  { keyspace, isCluster }: Pick<Shards, 'keyspace' | 'isCluster'>,
): ScriptCall {
  const partitions: number[] = [];
  const batch = new ByteWriter(commands.length * EXPECTED_BYTES);
  const texts: (string | Buffer)[] = [];
  for (const { command, lockKey, lockValue } of commands) {
    const { identity, item, claims } = command;
    const { partition, bucket } = placeOf(keyspace, identity);
    if (!partitions.includes(partition)) partitions.push(partition);
    batch.byte(partitions.indexOf(partition));
    batch.shortText(String(bucket));
    batch.hex(identity.hex);
    batch.byte((identity.shared?.length ?? 0) / 2);
    batch.hex(identity.shared ?? '');
    batch.shortText(lockKey);
    batch.shortText(lockValue);
    batch.shortText(kindCode(item.content));
    batch.text(detailsText(item.details));
    batch.byte(claims.length);
    for (const { token, source, isIdempotencyKey } of claims) {
      batch.shortText(token);
      batch.shortText(source);
      // In a cluster, another script has checked the idempotency keys.
      batch.shortText(isIdempotencyKey && !isCluster ? recordKeyInSet(keyspace, token) : '');
    }
    texts.push(item.content.bytes ?? item.content.text, originalText(item.original));
  }
  const keysOf = (partition: number): string =>
    keyLine([
      ...partitionKeys(keyspace, partition),
      isCluster ? partitionLockKey(keyspace, partition) : setLockKey(keyspace),
    ]);
  const clock = isCluster ? '' : countsKey(keyspace, 0);
  const ttl = String(IDEMPOTENCY_KEY_TTL_SECONDS);
  return { keys: [], args: [ttl, partitions.map(keysOf).join('\n'), clock, batch.bytes, ...texts] };
}

export function decisionIn(reply: SaveReply, { claims, item }: SaveCommand, partition: number): Decision {
  if (typeof reply === 'string') {
    const [first] = claims;
    if (first === undefined) throw new Error('an item was saved without a claim');
    const { source, token } = first;
    return { kind: 'saved', position: positionOf(reply, partition), item, source, token, reused: [], unrecorded: [] };
  }
  switch (reply[0]) {
    case 'saved':
    case 'duplicate': {
      const [kind, id, source, token, reused, unrecorded = [], fields] = reply;
      const stored = fields === undefined ? item : hasExpired(fields) ? null : savedItem(fields);
      return { kind, position: positionOf(id, partition), item: stored, source, token, reused, unrecorded };
    }
    case 'unlocked':
    case 'key_reused':
    case 'full':
      return { kind: reply[0] };
    case 'postponed':
      return { kind: 'busy' };
    case 'damaged':
      return { kind: 'damaged', position: positionOf(reply[1], partition) };
    case 'moved':
      return { kind: 'moved', error: new Error(reply[1]) };
  }
}
