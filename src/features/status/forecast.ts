// When Redis will be full. No I/O.
import { indexBytes, indexedItemsIn } from '../../model/index-size.ts';
import type { Snapshot, StorageReport } from './report.ts';

/** With fewer items, memory per item says little. */
const MIN_ITEMS = 1_000;
/** A share of the memory. */
const TRIMMING_WORKS_BELOW = 0.6;
/** The record of an `Idempotency-Key`. Neither the archive nor CONTENT_RETENTION frees it. */
const KEY_BYTES = 150;
const KEY_SECONDS = 86_400;
const NEVER_SECONDS = 2 ** 44;

/** The bytes after so many seconds. */
type Course = (seconds: number) => number;

/** What a snapshot says about the future of the memory. */
export function forecastOf(
  storage: StorageReport | null,
  savedPerSecond: number,
): Pick<Snapshot, 'fullInSeconds' | 'steadyIndexBytes'> {
  const fullInSeconds = storage && secondsUntilFull(storage, savedPerSecond);
  if (storage?.forgetAfterMs === undefined || fullInSeconds !== Infinity) return { fullInSeconds };
  const items = steadyItems(storage, savedPerSecond);
  return { fullInSeconds: null, steadyIndexBytes: Math.round(indexBytes(items, storage)) };
}

/**
 * Seconds until Redis is full if items are saved at this rate. Infinite if FORGET_AFTER ends the growth before. Null if there is
 * no limit, no rate or too little data.
 */
export function secondsUntilFull(storage: StorageReport, savedPerSecond: number): number | null {
  const { items, limitBytes } = storage;
  if (limitBytes === null || savedPerSecond === 0 || items < MIN_ITEMS) return null;
  const usedAfter = memoryCourse(storage, savedPerSecond);
  if (usedAfter(NEVER_SECONDS) < limitBytes) return Infinity;
  let [notFull, full] = [-1, NEVER_SECONDS];
  while (full - notFull > 1) {
    const middle = Math.floor((notFull + full) / 2);
    if (usedAfter(middle) < limitBytes) notFull = middle;
    else full = middle;
  }
  return full;
}

/** Infinite without FORGET_AFTER. */
const steadyItems = ({ forgetAfterMs = Infinity }: StorageReport, rate: number): number =>
  (rate * forgetAfterMs) / 1_000;

function memoryCourse(storage: StorageReport, rate: number): Course {
  const { archived = 0, usedBytes, dataBytes, limitBytes } = storage;
  const [indexed, keys] = [indexedItemsIn(storage), keysCourse(storage, rate)];
  const lasting: Course = (seconds) =>
    indexBytes(Math.min(indexed + rate * seconds, steadyItems(storage, rate)), storage) + keys(seconds);
  // While the archiver keeps the memory near its half, only the index and the keys grow.
  const hasArchive = archived > 0 || storage.hasArchive === true;
  if (hasArchive && usedBytes < (limitBytes ?? 0) * TRIMMING_WORKS_BELOW) return lasting;
  const contentBytes = Math.max(0, dataBytes - indexBytes(indexed, storage) - keys(0));
  const contents = contentsCourse(storage, rate, contentBytes);
  const others = usedBytes - contentBytes - indexBytes(indexed, storage) - keys(0);
  return (seconds) => others + lasting(seconds) + contents(seconds);
}

/** An installation with less than a day of items still gains keys, for the same share of its items. */
function keysCourse(storage: StorageReport, rate: number): Course {
  const { expiringKeys = 0 } = storage;
  const keysPerSecond = rate * Math.min(1, expiringKeys / indexedItemsIn(storage));
  const steadyKeys = Math.max(expiringKeys, keysPerSecond * KEY_SECONDS);
  return (seconds) => KEY_BYTES * Math.min(expiringKeys + keysPerSecond * seconds, steadyKeys);
}

/** After one retention period, the number of contents stops growing. */
function contentsCourse({ items, archived = 0, retentionMs }: StorageReport, rate: number, bytes: number): Course {
  const bytesPerSecond = (rate * bytes) / Math.max(1, items - archived);
  if (retentionMs === null) return (seconds) => bytes + bytesPerSecond * seconds;
  const retention = retentionMs / 1_000;
  return (seconds) => bytes + (bytesPerSecond * retention - bytes) * Math.min(1, seconds / retention);
}
