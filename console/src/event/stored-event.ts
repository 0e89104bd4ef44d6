// Loads what never changes about an event: its content, and the request that it came with.
import type { Access, EventSummary, Item, Original, SourceState } from '../../../client/index.ts';
import { itemsUrlOf, SERVICE_URL } from '../root.ts';
import type { Session } from '../session.ts';
import type { CurlRequest } from './curl.ts';
import { childrenOf, wholeOf } from './json-text.ts';

export type Version = Pick<Item, 'versionNumber' | 'previousId'> & { readonly versionOf: string };

export type StoredEvent = {
  readonly summary: EventSummary;
  /** The content as JSON, exactly as it is stored. */
  readonly json: string;
  readonly original: Original;
  /** Null unless it is a version of an object. */
  readonly version: Version | null;
  /** It was imported as history. */
  readonly noDelivery: boolean;
  /** Null if it is from an API client. */
  readonly webhookSource: SourceState | null;
};

/** Null if there is no such event, or if its content has expired. */
export async function loadEvent(
  { client, textClient }: Session,
  id: string,
  signal: AbortSignal,
): Promise<StoredEvent | null> {
  const [summary, item, original, sources] = await Promise.all([
    client.event(id, { signal }),
    textClient.get(id, { signal }) as Promise<unknown>,
    client.original(id, { signal }),
    client.sources({ signal }),
  ]);
  if (summary === null || typeof item !== 'string' || original === null) return null;
  const children = childrenOf(item, wholeOf(item));
  const content = children.find(({ name }) => name === 'content');
  const noDelivery = children.some(({ name }) => name === 'noDelivery');
  const webhookSource = sources.find(({ name }) => name === summary.source) ?? null;
  const fields = children.filter(({ name }) => ['versionOf', 'versionNumber', 'previousId'].includes(String(name)));
  const values = fields.map(({ name, start, end }) => [name, JSON.parse(item.slice(start, end)) as unknown]);
  const version = values.length === 0 ? null : (Object.fromEntries(values) as Version);
  return { summary, version, json: item.slice(content?.start, content?.end), original, noDelivery, webhookSource };
}

/** The request that would send the event to this service once more. */
export function requestOf(
  { summary, json, original, version, webhookSource }: StoredEvent,
  access: Access,
): CurlRequest {
  const { needsKey } = access;
  if (webhookSource !== null) {
    const query = original.query === '' ? '' : `?${original.query}`;
    return {
      ...original,
      url: `${SERVICE_URL}${webhookSource.path}${original.path ?? ''}${query}`,
      needsKey: needsKey && webhookSource.asksFor === 'api-key',
    };
  }
  const key = summary.dedupKey === null ? '' : `,"dedupKey":${JSON.stringify(summary.dedupKey)}`;
  const object = version === null ? '' : `,"versionOf":${JSON.stringify(version.versionOf)}`;
  return {
    method: 'POST',
    url: itemsUrlOf(access),
    headers: { 'content-type': 'application/json' },
    body: new TextEncoder().encode(`{"content":${json}${key}${object}}`),
    needsKey,
  };
}
