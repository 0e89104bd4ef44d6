// What the table of docs/senders.md must say about a well-known sender.
import type { KeyPlace } from '../../src/sources/dedup-key.ts';
import { hasSlot } from '../../src/sources/signing/template.ts';
import { isSignature, timesOf, type AuthScheme } from '../../src/sources/signing/auth-scheme.ts';
import type { Source } from '../../src/sources/source.ts';

const code = (text: string): string => `\`${text}\``;
const pointer = (path: readonly string[]): string => code(`/${path.join('/')}`);

function durationOf(ms: number): string {
  const minutes = ms / 60_000;
  return minutes < 1_440 ? `${minutes} min` : `${minutes / 1_440} d`;
}

function checkOf(way: AuthScheme): string {
  if (!isSignature(way)) return way.kind === 'basic' ? 'password' : 'token';
  const covered = [
    hasSlot(way.signs, 'url') && 'address',
    hasSlot(way.signs, 'whole') || hasSlot(way.signs, 'form') ? 'body' : 'some fields',
    timesOf(way).length > 0 && `time (${durationOf(way.toleranceMs)})`,
  ];
  return `${way.kind === 'hmac' ? 'HMAC' : 'public key'}: ${covered.filter(Boolean).join(', ')}`;
}

function placeOf(at: KeyPlace): string {
  if (at.place === 'body') return pointer(at.path);
  if (at.place === 'header') return code(at.name);
  if (at.place === 'path') return 'the path';
  if (at.place === 'query') return code(`?${at.name}`);
  return at.place === 'whole' ? 'content' : 'nothing: always new';
}

function comparisonOf({ key, ignored, items, signer }: Source): string {
  const isStandard = signer?.ways.some((way) => isSignature(way) && way.secretEncoding === 'whsec') === true;
  const content = ignored.length === 0 ? 'content' : `content without ${ignored.map(pointer).join(', ')}`;
  const rule = key?.map(placeOf).join(', ') ?? (isStandard ? code('webhook-id') : content);
  return items === null ? rule : `each event in ${pointer(items)}: ${rule}`;
}

/** The cells "Checked", "Compared by" and "Headers in the item". */
export function cellsOf(source: Source): string[] {
  const ways = (source.signer?.ways ?? []).filter((way) => !isSignature(way) || way.isOutdated !== true);
  return [[...new Set(ways.map(checkOf))].join('; or '), comparisonOf(source), source.headers.map(code).join(', ')];
}
