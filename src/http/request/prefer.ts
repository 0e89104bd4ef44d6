// Parses the Prefer header (RFC 7240).
import type { IncomingHttpHeaders } from 'node:http';

/**
 * `lenient`: a duplicate gets 200. `minimal`: ids instead of items; a stream reports only failures and totals. `each`:
 * a stream also reports ids.
 */
export type Preferences = { readonly lenient: boolean; readonly minimal: boolean; readonly each: boolean };

/** The supported preferences. Ignores unknown ones, and all parameters. The first value of each counts (RFC 7240, section 2). */
export function readPreferences(headers: IncomingHttpHeaders): Preferences {
  const given = String(headers['prefer'] ?? '').toLowerCase();
  // A value can have quotes, and white space around it.
  const wanted = given.split(',').map((one) => one.split(';', 1)[0]?.replaceAll(/[\s"]/g, ''));
  const first = (name: string): string | undefined => wanted.find((one) => one?.startsWith(`${name}=`));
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
