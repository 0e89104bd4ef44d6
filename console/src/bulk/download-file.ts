// Writes events to CSV or NDJSON files, oldest first.
import { CsvTable } from '../../../client/csv-table.ts';
import type { ItemsClient } from '../../../client/index.ts';
import type { Step } from './plan.ts';
import { patiently, type SelectedEvent } from './selection.ts';

/** As many requests as a browser has connections. */
const EVENTS_PER_STEP = 6;
/** A file is in the memory of the browser until it is saved, so a larger download has several. */
const MAX_FILE_BYTES = 250_000_000;

export type Format = 'csv' | 'ndjson';

type Deps = {
  readonly format: Format;
  /** Returns the text of responses, because parsing would round long numbers. */
  readonly textClient: Pick<ItemsClient, 'get'>;
  readonly save: (name: string, content: Blob) => void;
  /** Gets the number of cells that a CSV file has in part. */
  readonly onCut: (cells: number) => void;
  readonly signal: AbortSignal;
  readonly maxFileBytes?: number;
};

const linesIn = async (part: Blob): Promise<string[]> => (await part.text()).split('\n').slice(0, -1);

/** Only one part at a time is a text in memory. */
async function asCsv(parts: readonly Blob[], { onCut, signal }: Deps): Promise<Blob> {
  const table = new CsvTable();
  for (const part of parts) for (const line of await linesIn(part)) table.addColumnsOf(line);
  const rows: Blob[] = [];
  for (const part of parts) rows.push(new Blob([table.rowsOf(await linesIn(part))]));
  signal.throwIfAborted();
  onCut(table.cutCells);
  return new Blob([table.header, ...rows]);
}

/** A step counts the events that it has written. Erased and expired ones have no line. */
export function downloadSteps(events: readonly SelectedEvent[], name: string, deps: Deps): Step[] {
  const { format, textClient, save, signal, maxFileBytes = MAX_FILE_BYTES } = deps;
  const ids = events.map(({ id }) => id).toReversed();
  const stepCount = Math.ceil(ids.length / EVENTS_PER_STEP);
  let parts: Blob[] = [];
  let [bytes, files] = [0, 0];
  async function write(some: readonly string[], isLast: boolean): Promise<number> {
    const items: unknown[] = await Promise.all(
      some.map((id) => patiently(signal, () => textClient.get(id, { signal }))),
    );
    // A content is stored as it was sent. JSON has line breaks only between its values.
    const lines = items
      .filter((item) => typeof item === 'string')
      .map((text) => `${text.replaceAll(/[\r\n]\s*/g, '')}\n`);
    const part = new Blob(lines);
    if (bytes + part.size > 0 && (isLast || bytes + part.size >= maxFileBytes)) {
      const file = format === 'csv' ? await asCsv([...parts, part], deps) : new Blob([...parts, part]);
      files++;
      save(`${name}${isLast && files === 1 ? '' : `-part-${files}`}.${format}`, file);
      [parts, bytes] = [[], 0];
    } else {
      parts.push(part);
      bytes += part.size;
    }
    return lines.length;
  }
  return Array.from({ length: stepCount }, (_, n) => {
    const some = ids.slice(n * EVENTS_PER_STEP, (n + 1) * EVENTS_PER_STEP);
    return { size: some.length, run: () => write(some, n === stepCount - 1) };
  });
}
