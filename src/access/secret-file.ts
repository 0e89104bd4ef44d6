// The lines of a file of secrets: which are secrets, which comments, and which may not be what their author meant.
import type { Remark } from './json-syntax.ts';

/** A secret in base64 can begin with `//`, so the other marks need a space after them. */
const COMMENT = /^(#|(\/\/+|;+|--+|\/\*+|<!--|rem)(\s|$))/i;
/** Only after a long word, because a passphrase can contain a `#`. */
const BEFORE_COMMENT = /^(\S{16,})\s+(?:#|\/\/)/;

const DOUBTS: readonly (readonly [RegExp, string])[] = [
  [/^#/, 'this line counts as the secret, because it is the only one; if that is right, write \\# for its #'],
  [/\uFFFD/, 'the file is not UTF-8, so this secret cannot match; save it as UTF-8'],
  [/[\p{Cf}\p{Cc}]/u, 'an invisible character counts as part of the secret; type or copy it again'],
  [/^["'“„‘].*["'”“’][,;]?$/, 'the quotes count as part of the secret; remove them'],
  [
    /^(export\s+)?[A-Z]+(_[A-Z\d]+)+=[^=]|^(secret|token|password|key)=[^=]/,
    'the name counts as part of the secret; write only the value',
  ],
  [/^(\/\/|;)/, 'this line counts as a secret; if it is a comment, begin it with #'],
  [
    /(?<!^Bearer|^Basic)\s/,
    'this line counts as a secret, with its spaces; put a comment on a line of its own that begins with #',
  ],
];

export type SecretLines = { readonly secrets: readonly string[]; readonly doubts: readonly Remark[] };

export function secretLinesIn(text: string): SecretLines {
  const lines = text.split(/\r\n?|\n/).map((line) => line.trim());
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
    const doubt = DOUBTS.find(([pattern]) => pattern.test(secret));
    if (doubt !== undefined) doubts.push({ line, message: doubt[1] });
    secrets.push(secret.replace(/^\\#/, '#'));
  }
  return { secrets, doubts };
}
