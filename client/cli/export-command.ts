// items export: stored items, and what the export lacks of them.
import { type FileHandle, open } from 'node:fs/promises';
import type { Item } from '../contract.ts';
import { CsvTable, cutCellsText } from '../csv-table.ts';
import { partsOf } from '../json-parts.ts';
import { MAX_EXPORTED_LINE_BYTES } from '../limits.ts';
import type { ExportCall, ExportPage, Undelivered } from '../moving.ts';
import { bytesOf } from './byte-text.ts';
import { type Command, type Context, EXIT, textOf, UsageError } from './command.ts';
import { csvPieces } from './csv-export.ts';
import { parseExactly } from './exact-json.ts';
import { parsePage } from './export-page.ts';
import { withZone } from './local-time.ts';
import { asPosted } from './posted-fields.ts';

const OWNER_ONLY = 0o600;
const SOURCES_DEADLINE_MS = 20_000;

export const exportItems: Command = {
  summary: 'Prints every item, oldest first, as JSON lines or as CSV. Says what it has left out.',
  usage: '[options]',
  help: `  --format FORMAT     ndjson for programs and imports, or csv for spreadsheets, with a column for each field. By default
                      ndjson, unless --out ends with .csv
  --all               everything that another deployment needs: --requests, and the items of all spaces. The API key
                      needs the scope setup
  --requests          with the method, path, query, headers and exact body of each webhook. An import of these lines
                      keeps the source of each item
  --source NAME       only the items of this webhook source or API client
  --since TIME        only items from then on, such as 2027-01-31 (local time) or 2027-01-31T12:00:00Z (UTC)
  --until TIME        only items before then
  --out FILE          write to a file that only you can read; with --after, append to it
  --after CURSOR      continue after the cursor that an earlier export printed; repeat its other options
  --content-only      only the posted content: {"content": …} per line`,
  options: {
    format: { type: 'string' },
    all: { type: 'boolean', default: false },
    requests: { type: 'boolean', default: false },
    source: { type: 'string' },
    since: { type: 'string' },
    until: { type: 'string' },
    out: { type: 'string' },
    after: { type: 'string' },
    'content-only': { type: 'boolean', default: false },
  },
  deadlineSeconds: 120,
  async run(context) {
    const { client, output, signal, values, positionals } = context;
    if (positionals.length > 0) throw new UsageError('items export takes no arguments; --out names a file.');
    const selection = selectionOf(context);
    const isContentOnly = values['content-only'] === true;
    const path = textOf(values, 'out');
    const table = isCsv(context) ? new CsvTable() : null;
    let cursor = textOf(values, 'after');
    await using file = path === undefined ? null : await open(path, cursor === undefined ? 'w' : 'a', OWNER_ONLY);
    // An existing file keeps its mode. A device must keep it, and some file systems have none.
    if ((await file?.stat())?.isFile() === true)
      await file?.chmod(OWNER_ONLY).catch(() => output.say(`Warning: other users may be able to read ${path}.`));
    const gaps = new Gaps();
    let count = 0;
    async function* pages(): AsyncGenerator<Buffer> {
      for await (const page of client.exportPages({ ...selection, cursor, parse: parsePage, signal })) {
        const lines = isContentOnly ? page.items.map((item) => asPosted(partsOf(item))) : page.items;
        if (lines.length > 0) yield bytesOf([...lines, ''].join('\n'));
        count += lines.length;
        gaps.add(isContentOnly ? { ...page, lacksRequests: false } : page);
        if (selection.all ?? selection.requests) for (const line of lines) gaps.addRequestOf(bytesOf(line));
        cursor = page.nextCursor ?? cursor;
      }
    }
    try {
      if (table === null) for await (const page of pages()) await write(context, file, page);
      else for await (const piece of csvPieces(pages(), table)) await write(context, file, piece);
    } catch (error) {
      for (const note of gaps.notes()) output.say(note);
      if (table !== null) output.say('Stopped, and the CSV is incomplete. Export it again.');
      else if (cursor !== undefined) output.say(`Stopped. Go on with: --after ${cursor}`);
      throw error;
    }
    await file?.sync();
    for (const note of gaps.notes()) output.say(note);
    if (table !== null && table.cutCells > 0) output.say(cutCellsText(table.cutCells));
    if (selection.all ?? selection.requests) await nameRejected(context);
    if (count === 0 && (selection.source ?? selection.since ?? selection.until) !== undefined)
      output.say('No item matches these options.');
    if (path !== undefined) output.say(`${count} items written to ${path}.`);
    return EXIT.ok;
  },
};

function isCsv({ values }: Context): boolean {
  // A spreadsheet would open such a file, and run the formulas that it finds between the commas of JSON.
  const format = textOf(values, 'format') ?? (/\.csv$/i.test(textOf(values, 'out') ?? '') ? 'csv' : 'ndjson');
  if (format !== 'csv' && format !== 'ndjson') throw new UsageError('--format must be ndjson or csv.');
  if (format === 'csv' && (values['after'] !== undefined || values['content-only'] === true))
    throw new UsageError('--after and --content-only need --format ndjson. To divide a CSV, use --since and --until.');
  return format === 'csv';
}

/** A move would leave them behind. The export is whole by now, so this must not fail it. */
async function nameRejected({ client, output, signal }: Context): Promise<void> {
  const soon = AbortSignal.any([signal, AbortSignal.timeout(SOURCES_DEADLINE_MS)]);
  for (const { name, kept } of await client.sources({ signal: soon }).catch(() => []))
    if (kept.count > 0)
      output.say(
        `Rejected webhooks of ${name} that are not exported: ${kept.count}. Recover them with "items accept ${name}".`,
      );
}

function selectionOf(context: Context): Omit<ExportCall, 'parse'> {
  const { values } = context;
  const [all, requests] = [values['all'] === true || undefined, values['requests'] === true || undefined];
  if (values['content-only'] === true && (all ?? requests))
    throw new UsageError('--content-only cannot be used with --all or --requests.');
  const [since, until] = ['since', 'until']
    .map((name) => textOf(values, name))
    .map((time) => time && withZone(time, context));
  if (Date.parse(since ?? '') >= Date.parse(until ?? '')) throw new UsageError('--since must be before --until.');
  return { all, requests, source: textOf(values, 'source'), since, until };
}

type Exported = Item & {
  readonly request?: { readonly withheld?: readonly string[]; readonly isPartial?: true } | null;
};

/** Of names and ids in one message. */
const MAX_NAMED = 10;

/** What an export lacks. */
class Gaps {
  #expiredUntil = '';
  #undelivered: readonly Undelivered[] | null = [];
  #lacksSpaces = false;
  #lacksRequests = false;
  readonly #counts = { withoutRequest: 0, withheld: 0, partial: 0, tooLong: 0 };
  readonly #credentials = new Set<string>();
  readonly #tooLong: string[] = [];

  add({ expiredUntil = '', lacksSpaces = false, lacksRequests = false, undelivered = [] }: ExportPage): void {
    // ISO 8601 sorts by time.
    if (expiredUntil > this.#expiredUntil) this.#expiredUntil = expiredUntil;
    this.#undelivered = undelivered;
    this.#lacksSpaces ||= lacksSpaces;
    this.#lacksRequests ||= lacksRequests;
  }

  /** For a line of a complete export. */
  addRequestOf(line: Buffer): void {
    const counts = this.#counts;
    const { id, request } = parseExactly(line.toString()) as Exported;
    if (request === null) counts.withoutRequest++;
    if (request?.isPartial === true) counts.partial++;
    if (request?.withheld !== undefined) counts.withheld++;
    // Senders choose these names, and a terminal shows them.
    for (const name of request?.withheld ?? [])
      if (this.#credentials.size < MAX_NAMED) this.#credentials.add(name.slice(0, 50).replaceAll(/[^!-~]/g, '?'));
    if (line.length > MAX_EXPORTED_LINE_BYTES && ++counts.tooLong <= MAX_NAMED) this.#tooLong.push(id);
  }

  notes(): string[] {
    const { withoutRequest, withheld, partial, tooLong } = this.#counts;
    return [
      this.#lacksSpaces && 'Other spaces have items too, which are left out. --all includes them.',
      this.#lacksRequests && 'The requests of the webhooks are left out. --requests or --all includes them.',
      withoutRequest > 0 && `Items without a request, such as those of API clients: ${withoutRequest}.`,
      withheld > 0 &&
        `Requests that lack credentials, which are never stored: ${withheld} (${[...this.#credentials].join(', ')}).`,
      partial > 0 &&
        `Requests that lack their headers and envelope, because their webhook had too many events: ${partial}.`,
      tooLong > 0 &&
        `Lines that an import will reject, because they have more than ${MAX_EXPORTED_LINE_BYTES} bytes: ${tooLong} (${this.#tooLong.join(', ')}).`,
      this.#expiredUntil !== '' && `Items that were saved until ${this.#expiredUntil} have expired and are missing.`,
      ...(this.#undelivered?.map(undeliveredText) ?? [
        'It is not known whether events are undelivered. Check that with "items subscriptions".',
      ]),
    ].filter((note) => note !== false);
  }
}

function undeliveredText({ subscription, parked, waiting, unread }: Undelivered): string {
  const counts = [
    parked > 0 && `${parked} parked`,
    waiting > 0 && `${waiting} waiting`,
    unread === null ? 'possibly some queued' : unread > 0 && `up to ${unread} queued`,
  ].filter((text) => text !== false);
  const how = parked > 0 ? ` "items parked ${subscription}" lists the parked ones.` : '';
  return `Undelivered events of ${subscription}: ${counts.join(', ')}. An import with --no-delivery will not deliver them.${how}`;
}

async function write({ output }: Context, file: FileHandle | null, text: string | Buffer): Promise<void> {
  if (file === null) return await output.write(text);
  const { size } = await file.stat();
  try {
    await file.appendFile(text);
  } catch (error) {
    // Remove the incomplete page, because the next export writes it again. A device cannot be truncated.
    await file.truncate(size).catch(() => {});
    throw error;
  }
}
