// The limits of posted items, batches and streams.
import {
  LONG_LINE_BYTES,
  MAX_RESERVATION_WAIT_MS,
  MAX_STREAMS,
} from '../../../src/http/admission/limits/batch-admission.ts';
import { MAX_BATCH_BODIES_BYTES } from '../../../src/http/routes/items/batch-route.ts';
import {
  MAX_FIELD_BYTES,
  MAX_FIELD_VALUES,
  MAX_FIELDS,
  MAX_KEY_LENGTH,
} from '../../../src/http/routes/items/item-body.ts';
import { MAX_LISTED_BYTES } from '../../../src/http/routes/items/ndjson-results.ts';
import { MIN_PROGRESS_BYTES } from '../../../src/http/routes/items/ndjson-stream.ts';
import { FREE_EXCESS_LENGTH, MAX_EXCESS_LENGTH } from '../../../src/http/routes/items/shown-originals.ts';
import {
  MAX_BATCH_ITEMS,
  MAX_BODY_BYTES,
  MAX_EXPORTED_LINE_BYTES,
  MAX_HELD_RESULTS_BYTES,
  STREAM_IDLE_MS,
  STREAM_UNREAD_MS,
} from '../../../src/http/server/limits.ts';
import { MAX_ZSTD_FRAMES } from '../../../src/http/server/request/content-coding.ts';
import { MAX_UNPACKED_BYTES, MAX_UNPACKED_LINES } from '../../../src/http/server/request/packed-stream.ts';
import { MAX_STEPS, STEPS_PER_BYTE } from '../../../src/features/auth/schema/budget.ts';
import { MAX_SCHEMA_BYTES, MAX_SUBSCHEMAS } from '../../../src/features/auth/schema/compile-schema.ts';
import { MAX_SCHEMA_LEVELS } from '../../../src/features/auth/schema/subschemas.ts';
import { MAX_RESTORED_BYTES } from '../../../src/features/sources/item-secrets.ts';
import { MAX_STORED_BODY_BYTES } from '../../../src/features/sources/original.ts';
import { bytes, count, DEFAULTS, type LimitGroup, seconds } from './limit.ts';

const operationIds = ['saveItem', 'lookUpItem', 'saveItems', 'importItems'];
const INVALID = '422 for that item';
const CUT = '413 for the rest of the stream';

export const posts: LimitGroup = {
  title: 'Items, batches and streams',
  limits: [
    {
      what: 'Size of a content, with any number of fields and values',
      value: bytes(DEFAULTS.MAX_CONTENT_BYTES),
      setBy: 'MAX_CONTENT_BYTES',
      beyond: INVALID,
      body: { kind: 'size', operationIds },
    },
    {
      what: 'Levels of objects and arrays in a content',
      value: count(DEFAULTS.MAX_CONTENT_LEVELS),
      setBy: 'MAX_CONTENT_LEVELS',
      beyond: INVALID,
      body: { kind: 'nesting', operationIds },
    },
    { what: 'Characters of a deduplication key, or of `versionOf`', value: count(MAX_KEY_LENGTH), beyond: INVALID },
    {
      what: 'Fields beside `content` or `items`',
      value: count(MAX_FIELDS),
      beyond: '422, as for any unknown field',
      body: { kind: 'fields', operationIds },
    },
    {
      what: 'A field of an imported line, other than its content and its body',
      value: `${bytes(MAX_FIELD_BYTES)} and ${count(MAX_FIELD_VALUES)} values`,
      beyond: INVALID,
    },
    {
      what: 'The JSON Schema of a client',
      value: `${bytes(MAX_SCHEMA_BYTES)}, ${count(MAX_SUBSCHEMAS)} subschemas and ${count(MAX_SCHEMA_LEVELS)} levels`,
      beyond: 'The schema is refused',
    },
    {
      what: 'Steps to check a content against it, about one for each value and subschema that meet',
      value: `${count(STEPS_PER_BYTE)} for each byte, more for a large schema, and ${count(MAX_STEPS)} in all`,
      beyond: 'The item counts as invalid',
    },
    { what: 'Items in a JSON batch', value: count(MAX_BATCH_ITEMS), beyond: '422' },
    { what: 'JSON batches of an instance at a time', value: bytes(MAX_BATCH_BODIES_BYTES), beyond: '503' },
    { what: 'Frames of a body in zstd, except a stream', value: count(MAX_ZSTD_FRAMES), beyond: '413' },
    { what: 'A line of a stream', value: bytes(MAX_BODY_BYTES), beyond: '413 for that line' },
    { what: 'A line of an imported export', value: bytes(MAX_EXPORTED_LINE_BYTES), beyond: '413 for that line' },
    {
      what: 'The request body of an imported export beside its content, as JSON or in base64',
      value: bytes(MAX_STORED_BODY_BYTES),
      beyond: INVALID,
    },
    {
      what: 'The content of an imported export, once it is compressed',
      value: bytes(MAX_STORED_BODY_BYTES),
      beyond: INVALID,
    },
    {
      what: 'The secrets that replace `(withheld)` in a line of an imported export. Each counts as the longest of its source',
      value: bytes(MAX_RESTORED_BYTES),
      beyond: INVALID,
    },
    {
      what: 'Unpacked size of a compressed stream',
      value: `${bytes(MAX_UNPACKED_BYTES.always)}, plus ${count(MAX_UNPACKED_BYTES.perPackedByte)} times the bytes sent so far`,
      beyond: CUT,
    },
    {
      what: 'Lines of a compressed stream',
      value: `${count(MAX_UNPACKED_LINES.always)}, plus ${count(MAX_UNPACKED_LINES.perPackedByte)} for each byte sent so far`,
      beyond: CUT,
    },
    {
      what: 'Streams of an instance at a time',
      value: `${count(MAX_STREAMS)}, and three quarters of them for one client`,
      beyond: '503',
    },
    {
      what: `Time in which a stream sends neither a whole line nor ${bytes(MIN_PROGRESS_BYTES)}, or ${bytes(LONG_LINE_BYTES)} within a longer line`,
      value: seconds(STREAM_IDLE_MS),
      beyond: '408, or the response breaks off',
    },
    {
      what: `Time that a line of over ${bytes(LONG_LINE_BYTES)} waits for such lines of other streams`,
      value: seconds(MAX_RESERVATION_WAIT_MS),
      beyond: '503, or the response breaks off',
    },
    {
      what: 'Time in which a stream sends without reading its results, with `respond=while-sending`',
      value: seconds(STREAM_UNREAD_MS),
      beyond: '408 for the rest of the stream',
    },
    {
      what: `How much longer the originals in the results of a request are than the duplicates that it sent. Those within ${bytes(FREE_EXCESS_LENGTH)} do not count`,
      value: bytes(MAX_EXCESS_LENGTH),
      beyond: 'Further such results have `id` instead of `item`',
    },
    {
      what: 'Results of a stream, without `respond=while-sending`',
      value: bytes(MAX_HELD_RESULTS_BYTES),
      beyond: `Only failed, outdated, differing, uncompared and warned lines are listed, up to ${bytes(MAX_LISTED_BYTES)} of each kind`,
    },
  ],
};
