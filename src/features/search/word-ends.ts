// Whether an occurrence is a part of a longer word, number or e-mail address, and so may be about somebody else.

/** Which ends of an occurrence must be whole. The others lie within a long text that was cut into parts. */
export type Ends = { readonly isStartWhole: boolean; readonly isEndWhole: boolean };

const LETTER = String.raw`[\p{L}\p{M}\p{N}]`;
/** These scripts put no space around a number or an e-mail address. */
const UNSPACED = /[\p{scx=Han}\p{scx=Hiragana}\p{scx=Katakana}\p{scx=Hangul}\p{scx=Thai}]/u;
const IS_LETTER = new RegExp(LETTER, 'u');
const JOINED_BEFORE = new RegExp(`(${LETTER})(?:[.+'’@-]|_+)?$`, 'u');
const JOINED_AFTER = new RegExp(`^(?:[.@-]|_+)?(${LETTER})`, 'u');
const CONTEXT_LENGTH = 4;

const joins = (edge: string, neighbour: string | undefined): boolean =>
  neighbour !== undefined && IS_LETTER.test(edge) && UNSPACED.test(edge) === UNSPACED.test(neighbour);

export function standsAlone(text: string, start: number, end: number, { isStartWhole, isEndWhole }: Ends): boolean {
  const [, before] = JOINED_BEFORE.exec(text.slice(Math.max(0, start - CONTEXT_LENGTH), start)) ?? [];
  if (isStartWhole && joins(text.charAt(start), before)) return false;
  const [, after] = JOINED_AFTER.exec(text.slice(end, end + CONTEXT_LENGTH)) ?? [];
  return !(isEndWhole && joins(text.charAt(end - 1), after));
}
