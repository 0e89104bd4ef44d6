// Spaces separate clients that must not know of each other. Inside the service, `acme/payments` is the source `payments` in the
// space `acme`. Names contain no slash.
import { hash } from 'node:crypto';

/** Has the service's own items. No key or webhook source can be in it, because their names begin with a letter or digit. */
export const SERVICE_SPACE = '_service';
export const SERVICE_SOURCES = ['notices', 'heartbeat'] as const;

/** The space of a subscription with `spaces`. Nothing else is in it, so a check for one space leaves such a subscription out. */
export const MANY_SPACES = '*';

/** The space of a source; empty if it has none. */
export const spaceOf = (source: string): string => source.slice(0, Math.max(0, source.indexOf('/')));

/** The source with this name in a space. */
export const inSpace = (space: string | undefined, name: string): string => (space ? `${space}/${name}` : name);

/** The name of a source, as its clients know it. */
export const nameIn = (source: string): string => source.slice(source.indexOf('/') + 1);

/** The webhook source whose items have this `source`, which includes the space. */
export function sourceCalled<T extends { readonly space?: string | undefined }>(
  source: string,
  byName: { get(name: string): T | undefined },
): T | undefined {
  const found = byName.get(nameIn(source));
  return (found?.space ?? '') === spaceOf(source) ? found : undefined;
}

const MARK_HEX_DIGITS = 8;
/** Longer digests are those of versions, which have the mark of their space here, see object-digest.ts. */
const [USUAL_HEX_DIGITS, VERSION_MARK_AT] = [40, 32];
export const markOf = (text: string): string => hash('sha256', text).slice(0, MARK_HEX_DIGITS);

/**
 * Replaces the end of a digest by marks of its space. They are all that is left to tell spaces apart after a content has
 * expired. 96 bits remain to tell items apart: a collision is unlikely below 2^48 items.
 */
export function markedDigest(hex: string, space: string): string {
  if (space === '') return hex;
  const own = hex.slice(0, -2 * MARK_HEX_DIGITS);
  return `${own}${markOf(`any\n${own}`)}${markOf(`${space}\n${own}`)}`;
}

/** Whether an item with this digest can be in the space; empty for those without one. */
export function isMarkedFor(hex: string, space: string): boolean {
  if (hex.length > USUAL_HEX_DIGITS) return hex.startsWith(markOf(`space\n${space}`), VERSION_MARK_AT);
  const own = hex.slice(0, -2 * MARK_HEX_DIGITS);
  if (space !== '') return markedDigest(hex, space) === hex;
  return hex.slice(own.length, -MARK_HEX_DIGITS) !== markOf(`any\n${own}`);
}
