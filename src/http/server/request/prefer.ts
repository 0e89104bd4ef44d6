// Parses the Prefer header (RFC 7240).
import type { IncomingHttpHeaders } from 'node:http';

/** Each preference of a save, as a client writes it. */
const PREFERENCES = {
  /** A duplicate gets 200. */
  lenient: 'handling=lenient',
  /** Ids instead of items. A stream lists only what is not saved as it was sent, and totals. */
  minimal: 'return=minimal',
  /** Such a stream also lists all ids. */
  each: 'results=each',
  /** Implies `minimal`. A batch or stream lists all but its unchanged items, and has totals of the changes. */
  changes: 'results=changes',
  /** The client reads every result, so the status of the whole request need not cover them. */
  perItem: 'status=per-item',
  /** The same, and it reads the results of a stream while it sends. */
  whileSending: 'respond=while-sending',
} as const;
const ENTRIES = Object.entries(PREFERENCES) as [keyof Preferences, string][];

export type Preferences = { readonly [Name in keyof typeof PREFERENCES]: boolean };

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
  const given = ENTRIES.map(([name, text]) => [name, first(text.slice(0, text.indexOf('='))) === text]);
  const form = Object.fromEntries(given) as Preferences;
  return form.changes ? { ...form, minimal: true } : form;
}

export function preferenceApplied(applied: Partial<Preferences>): string {
  return ENTRIES.flatMap(([name, text]) => (applied[name] === true ? text : [])).join(', ');
}
