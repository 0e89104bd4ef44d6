// The lines of a file of secrets: which are secrets, which comments, and which may not be what their author meant.
import type { Remark } from './json-syntax.ts';
import { UNFILLED } from './pasted-url.ts';

/** A secret in base64 can begin with `//`, so the other marks need a space after them. */
const COMMENT = /^(#|(\/\/+|;+|--+|\/\*+|<!--|rem)(\s|$))/i;
/** Only after a long word, because a passphrase can contain a `#`. */
const BEFORE_COMMENT = /^(\S{16,})\s+(?:#|\/\/)/;

/** Something that was copied with a secret. Removing `extra` leaves what was meant. */
type Slip = { readonly pattern: RegExp; readonly extra: RegExp; readonly message: string };

const NAME =
  /^(?:(?:export\s+|set\s+|\$env:)\w+\s*=|[A-Z]+(?:_[A-Z\d]+)+\s*=|["']?[\w.-]*(?:[Ss]ecret|[Tt]oken|[Pp]assword|[Kk]ey|SECRET|TOKEN|PASSWORD|KEY|[Aa]uthorization)["']?\s*(?:=|:(?=[\s"'])))(?!=|$)\s*/;
const INVISIBLE = /[\p{Cf}\p{Cc}]/u;
/** Generated passwords can have any sign at their ends, so these count only beside a long word. */
const PUNCTUATION = /(?<=^["']?[\w+/=-]{16,}["']?)[,;]$/;
const LINE_BREAK = /(?:\\r)?\\n$/;
const ECHO_OPTION = /^-(?:n|e|ne|en)\s+/;

const SLIPS: readonly Slip[] = [
  {
    pattern: INVISIBLE,
    extra: new RegExp(INVISIBLE, 'gu'),
    message: 'an invisible character counts as part of the secret; type or copy it again',
  },
  { pattern: NAME, extra: NAME, message: 'the name counts as part of the secret; write only the value' },
  {
    pattern: /^(?:[^:]+:(?=["']))?\\?["'`“”„‘‚«»].*["'`”“’‘»«][,;]?$|^["'`][\w+/=-]{16,}$|^[\w+/=-]{16,}["'`][,;]?$/,
    extra: /(?<=^|^[^:]+:)\\?["'`“”„‘‚«»]+\s*|\s*\\?["'`”“’‘»«]+[,;]?$/g,
    message: 'the quotes count as part of the secret; remove them',
  },
  {
    pattern: /^[<[][\w+/=-]+[>\]]$/,
    extra: /^.|.$/g,
    message: 'the brackets count as part of the secret; remove them',
  },
  {
    pattern: PUNCTUATION,
    extra: PUNCTUATION,
    message: 'the comma or semicolon at the end counts as part of the secret; remove it',
  },
  { pattern: LINE_BREAK, extra: LINE_BREAK, message: 'the \\n at the end counts as part of the secret; remove it' },
  { pattern: ECHO_OPTION, extra: ECHO_OPTION, message: 'an option of echo counts as part of the secret; remove it' },
];

/** These cannot be what the sender has, and what it has is unknown. */
const UNUSABLE: readonly (readonly [RegExp, string])[] = [
  [/\uFFFD/, 'the file is not UTF-8, so this secret cannot match; save it as UTF-8'],
  [/^(?:\$\{\w+\}|\$[A-Z]+(?:_[A-Z\d]+)+|%[A-Z_]+%)$/, 'a variable is not replaced in this file; write its value'],
  [/\*{4}|•{4}|…|\.{3}$/, 'the secret looks masked or shortened; let the sender show it, and copy all of it'],
];

const OF_ANY_VALUE = [...UNUSABLE, ...SLIPS.map(({ pattern, message }) => [pattern, message] as const)];

/** No secret is longer, and the patterns would take long. */
const MAX_EXAMINED_LENGTH = 4_096;

const firstDoubt = (doubts: typeof UNUSABLE, text: string): string | undefined =>
  text.length > MAX_EXAMINED_LENGTH ? undefined : doubts.find(([pattern]) => pattern.test(text))?.[1];

/** For a file with the value of a header, in which spaces are usual. */
export const headerDoubtsIn = (text: string): Remark[] =>
  linesOf(text).flatMap((line, index) => {
    const message = line.startsWith('#') ? undefined : firstDoubt([UNFILLED, ...OF_ANY_VALUE], line);
    return message === undefined ? [] : [{ line: index + 1, message }];
  });

/** Why no sender can have this secret; undefined if one can. */
export const whyUnusable = (secret: string): string | undefined => firstDoubt(UNUSABLE, secret);

/** What may have been meant by a secret: after each correction, with the cures so far. Only for explaining a rejection. */
export function correctionsOf(written: string): { readonly secret: string; readonly cure: string }[] {
  const corrections = [];
  let secret = written.length > MAX_EXAMINED_LENGTH ? '' : written;
  const cures: string[] = [];
  for (const { pattern, extra, message } of SLIPS) {
    if (!pattern.test(secret)) continue;
    secret = secret.replace(extra, '');
    cures.push(message);
    if (secret !== '') corrections.push({ secret, cure: cures.join(', and ') });
  }
  return corrections;
}

const linesOf = (text: string): string[] => text.split(/\r\n?|\n/).map((line) => line.trim());

const DOUBTS: typeof UNUSABLE = [
  [/^#/, 'this line counts as the secret, because it is the only one; if that is right, write \\# for its #'],
  ...OF_ANY_VALUE,
  [/^(\/\/|;)/, 'this line counts as a secret; if it is a comment, begin it with #'],
  [
    /(?<!^Bearer|^Basic)\s/,
    'this line counts as a secret, with its spaces; put a comment on a line of its own that begins with #',
  ],
];

/** The value in a file of an address or header. Empty if there are several. A single line is the value even if it looks like a comment. */
export function onlyLineIn(text: string): string {
  const lines = text.split('\n').flatMap((line) => line.trim() || []);
  const [value = '', ...others] = lines.length > 1 ? lines.filter((line) => !line.startsWith('#')) : lines;
  return others.length === 0 ? value : '';
}

export type SecretLines = { readonly secrets: readonly string[]; readonly doubts: readonly Remark[] };

export function secretLinesIn(text: string): SecretLines {
  const lines = linesOf(text);
  const isAlone = lines.filter(Boolean).length === 1;
  const secrets: string[] = [];
  const doubts: Remark[] = [];
  for (const [index, written] of lines.entries()) {
    const line = index + 1;
    // Generated passwords can begin with a #.
    const couldBeSecret = /^#+[^#\s]\S*$/.test(written);
    if (written === '' || (COMMENT.test(written) && !(couldBeSecret && isAlone))) {
      if (couldBeSecret)
        doubts.push({
          line,
          message: 'this line counts as a comment; write "# " if it is one, and \\# if it is a secret',
        });
      continue;
    }
    const secret = BEFORE_COMMENT.exec(written)?.[1] ?? written;
    const message = firstDoubt(DOUBTS, secret);
    if (message !== undefined) doubts.push({ line, message });
    secrets.push(secret.replace(/^\\#/, '#'));
  }
  return { secrets, doubts };
}
