// The limits of `items import` for JSON files and workbooks, and those of the client.
import { WORKBOOK_LIMITS } from '../../../client/cli/workbook/limits.ts';
import {
  MAX_EVENT_LENGTH,
  MAX_EXPORTED_LINE_BYTES,
  MAX_JSON_LEVELS,
  MAX_MESSAGE_BYTES,
} from '../../../client/limits.ts';
import { bytes, count, type Limit } from './limit.ts';

export const importedFiles: readonly Limit[] = [
  {
    what: 'A line of text, or a JSON value that is an item',
    value: bytes(MAX_MESSAGE_BYTES),
    beyond: 'the line fails',
  },
  { what: 'Levels of such a JSON value', value: count(MAX_JSON_LEVELS), beyond: 'the line fails' },
  { what: 'A line of a complete export', value: bytes(MAX_EXPORTED_LINE_BYTES), beyond: 'the line fails' },
  ...Object.values(WORKBOOK_LIMITS).map(([max, what]) => ({
    what: `Workbook: ${what}`,
    value: count(max),
    beyond: 'exit code 2, nothing is sent',
  })),
  {
    what: 'Characters of an event in `items tail` and `client.feed`',
    value: count(MAX_EVENT_LENGTH),
    beyond: 'an error',
  },
];
