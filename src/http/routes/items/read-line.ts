// Reads the item in one line of a stream, or says what is wrong with the line.
import { isUtf8 } from 'node:buffer';
import { isBlank, notUtf8 } from '../../server/request/malformed.ts';
import { ProblemError } from '../../server/response/problems.ts';
import { type LineFormat, NoContent, type SentItem } from './item-body.ts';
import type { Line } from './ndjson-lines.ts';

const SEVERAL_VALUES = 'a line must have one value, and with curl, --data-binary keeps the line feeds that -d removes';
/** One for all, because making an error would be most of the work for such a line. */
const EMPTY = new NoContent('malformed-json', 'the line is empty');
/** So much of an invalid line is searched for a hint. */
const MAX_SEARCHED_BYTES = 1_048_576;

/** Throws the problem of the line. */
export async function readLine(line: Line, { read }: LineFormat): Promise<SentItem> {
  if (line instanceof ProblemError) throw line;
  const json = withoutByteOrderMarks(line);
  try {
    if (!isUtf8(line)) throw notUtf8(line);
    if (!isBlank(json)) return await read(json);
  } catch (error) {
    if (!(error instanceof ProblemError) || error.code !== 'malformed-json') throw error;
    const start = line.subarray(0, MAX_SEARCHED_BYTES);
    const where = error.message.replace('the body', 'the line');
    const detail = start.includes('}{') && isUtf8(line) ? `${where}; ${SEVERAL_VALUES}` : where;
    throw new (start.includes('"content"') ? ProblemError : NoContent)('malformed-json', detail);
  }
  throw EMPTY;
}

/** Files that were joined can each begin with one. */
function withoutByteOrderMarks(line: Buffer): Buffer {
  let at = 0;
  while (line[at] === 0xef && line[at + 1] === 0xbb && line[at + 2] === 0xbf) at += 3;
  return at === 0 ? line : line.subarray(at);
}
