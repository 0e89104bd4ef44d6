// Turns the lines of an export into CSV. They wait in a temporary file until all columns are known.
import type { CsvTable } from '../csv-table.ts';
import { LineSplitter } from '../line-splitter.ts';
import { bytesIn, spooled } from './table/spool.ts';

/** Each page has whole lines. */
export async function* csvPieces(pages: AsyncIterable<Buffer>, table: CsvTable): AsyncGenerator<string> {
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for await (const page of pages) {
      for (const line of page.toString().split('\n').slice(0, -1)) table.addColumnsOf(line);
      yield page;
    }
  }
  await using spool = await spooled(chunks(), 'An export as CSV', 'export NDJSON');
  yield table.header;
  const [splitter, decoder] = [new LineSplitter(Infinity), new TextDecoder()];
  for await (const chunk of bytesIn(spool))
    yield table.rowsOf(Array.from(splitter.push(chunk), ({ bytes }) => decoder.decode(bytes)));
}
