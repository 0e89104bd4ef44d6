// Parses the Prefer header (RFC 7240).
import type { IncomingHttpHeaders } from 'node:http';

/**
 * `lenient`: a duplicate gets 200. `minimal`: ids instead of items; a stream reports only failures and totals. `each`:
 * a stream also reports ids.
 */
export type Preferences = { readonly lenient: boolean; readonly minimal: boolean; readonly each: boolean };

/** Finds a preference by its name, without its parameters. The first value of each counts (RFC 7240, section 2). */
function preferencesIn(headers: IncomingHttpHeaders): (name: string) => string | undefined {
  const given = String(headers['prefer'] ?? '').toLowerCase();
  // A value can have quotes, and white space around it.
  const wanted = given.split(',').map((one) => one.split(';', 1)[0]?.replaceAll(/[\s"]/g, ''));
  return (name) => wanted.find((one) => one?.startsWith(`${name}=`));
}

/** Whether the client says that its Idempotency-Key is random, and so needs no check for reuse. */
export const hasRandomKey = (headers: IncomingHttpHeaders): boolean =>
  headers['prefer'] !== undefined && preferencesIn(headers)('idempotency-key') === 'idempotency-key=random';

/** The preferences of a save. Ignores unknown ones. */
export function readPreferences(headers: IncomingHttpHeaders): Preferences {
  const first = preferencesIn(headers);
  return {
    lenient: first('handling') === 'handling=lenient',
    minimal: first('return') === 'return=minimal',
    each: first('results') === 'results=each',
  };
}

export function preferenceApplied({ lenient, minimal, each }: Partial<Preferences>): string {
  const applied = [lenient && 'handling=lenient', minimal && 'return=minimal', each && 'results=each'];
  return applied.filter(Boolean).join(', ');
}
