// The end of a file's name: a checksum and a random part, so no name is ever used for other bytes or by two writers.
import { hash, randomBytes } from 'node:crypto';

const EXTENSION = '.ndjson.zst';
export const ENDING = /_([0-9a-f]{16})_[0-9a-f]{8}\.ndjson\.zst$/;

const checksumOf = (bytes: Buffer): string => hash('sha256', bytes).slice(0, 16);
export const endingFor = (bytes: Buffer): string =>
  `_${checksumOf(bytes)}_${randomBytes(4).toString('hex')}${EXTENSION}`;

export const checksumIn = (name: string): string | undefined => ENDING.exec(name)?.[1];
export const hasChecksumOf = (name: string, bytes: Buffer): boolean => checksumIn(name) === checksumOf(bytes);
