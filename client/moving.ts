// The requests with which the command line exports and imports items.
import type { Page } from './contract.ts';
import { type Connection, exchange, has } from './exchange.ts';

export type ExportCall = {
  /** With the space and the request of each item. */
  readonly requests?: true | undefined;
  /** The same, and from all spaces. */
  readonly all?: true | undefined;
  readonly source?: string | undefined;
  readonly since?: string | undefined;
  readonly until?: string | undefined;
  readonly cursor?: string | undefined;
  /** Reads a page. */
  readonly parse: (response: Uint8Array) => unknown;
  readonly signal?: AbortSignal | undefined;
};

export type Undelivered = {
  readonly subscription: string;
  readonly parked: number;
  readonly waiting: number;
  readonly unread: number | null;
};

export type ExportPage = Omit<Page, 'items'> & {
  /** As `parse` returns them. */
  readonly items: readonly string[];
  readonly lacksSpaces?: boolean;
  readonly lacksRequests?: boolean;
  /** On the last page. Null if it is not known. */
  readonly undelivered?: readonly Undelivered[] | null;
};

export type ImportOptions = {
  /** The lines are those of a complete export. */
  readonly exported?: true | undefined;
  readonly noDelivery?: true | undefined;
  readonly dryRun?: true | undefined;
};

/** What an import says about a new item. The lists are missing if the API key may not see all subscriptions. */
export type ImportReport = {
  /** Only if it is not that of the API key. */
  readonly space?: string | undefined;
  /** The header in which webhooks of its source have their type. */
  readonly lacksHeader?: string | undefined;
  readonly subscriptions?: readonly string[] | undefined;
  /** Those that take its source, but whose filter leaves it out. */
  readonly filteredBy?: readonly string[] | undefined;
};

export const queryOf = (parameters: Readonly<Record<string, string | number | true | undefined>>): string =>
  Object.entries(parameters)
    .flatMap(([name, value]) => (value === undefined ? [] : `${name}=${encodeURIComponent(value)}`))
    .join('&');

export async function* exportPages(
  connection: Connection,
  { cursor: first, parse, signal, ...selection }: ExportCall,
): AsyncGenerator<ExportPage, void, undefined> {
  for (let cursor: string | null | undefined = first; cursor !== null;) {
    const query = queryOf({ limit: 1_000, ...selection, cursor });
    const [path, isAnswer] = [`/v1/items/export?${query}`, has('items', 'nextCursor')];
    const { body } = await exchange(connection, { method: 'GET', path, expected: [200], isAnswer, parse }, signal);
    const page = body as ExportPage;
    yield page;
    cursor = page.nextCursor;
  }
}
