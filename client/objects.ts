// Reads pages of versions: the history of one object, or the newest version of each.
import type { ExpiredItem, Item } from './contract.ts';
import { type Connection, has, read } from './exchange.ts';
import { queryOf } from './moving.ts';

export type ObjectCall = {
  /** The API client or webhook source whose objects these are. By default that of your API key. */
  readonly source?: string | undefined;
  readonly signal?: AbortSignal;
};
export type ObjectPagesCall = ObjectCall & {
  /** Items per page, 1 to 1,000 (1,000). */
  readonly limit?: number;
  /** The `nextCursor` of a page. */
  readonly cursor?: string;
};
export type VersionPage = { readonly items: readonly (Item | ExpiredItem)[]; readonly nextCursor: string | null };

/** Without `versionOf`, the newest versions of all objects. */
export async function* versionPages(
  connection: Connection,
  versionOf: string | undefined,
  { source, limit = 1_000, cursor: first, signal }: ObjectPagesCall,
): AsyncGenerator<VersionPage, void, undefined> {
  const route = versionOf === undefined ? '/v1/objects' : '/v1/objects/history';
  for (let cursor: string | null | undefined = first; cursor !== null;) {
    const path = `${route}?${queryOf({ versionOf, source, limit, cursor })}`;
    const page: VersionPage = await read(connection, path, has('items', 'nextCursor'), signal);
    yield page;
    cursor = page.nextCursor;
  }
}
