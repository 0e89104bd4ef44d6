// Writes to the hash that describes the data of a partition.
import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import type { Meta } from './data-version.ts';

const WRITE_LAYOUT = readFileSync(new URL('write-layout.lua', import.meta.url), 'utf8');

/** Adds the fields that the hash lacks, even if Redis is full. Returns all fields. */
export async function addToMeta(redis: Redis, key: string, fields: Meta): Promise<Meta> {
  const reply = (await redis.eval(WRITE_LAYOUT, 1, key, ...Object.entries(fields).flat())) as string[];
  return Object.fromEntries(reply.flatMap((name, i) => (i % 2 === 0 ? [[name, reply[i + 1] as string]] : [])));
}
