// Divides a typed text into the words that an event must have, in any order.
import { GroupedNumber } from './grouped-number.ts';
import { DASHES, QUOTES } from './letters.ts';

/** A longer text was pasted, and is one text. */
export const MAX_WORDS_LENGTH = 1_000;
export const MAX_WORDS = 32;

const WORD = new RegExp(String.raw`["${QUOTES}](.*?)["${QUOTES}](?=[,;]?(?:\s|$))[,;]?|\S+`, 'gs');
const DIGITS = new RegExp(String.raw`^\p{Sc}?[\d+()/.,'’${DASHES}-]+\p{Sc}?$`, 'u');
const LONE_SIGN = /^[\p{Sc}#№]$/u;
const IBAN_START = /^[a-z]{2}\d\d$/i;
const IBAN_GROUP = /^[a-z\d]{1,4}$/i;

/** What is copied along with a word from a sentence or a mail, such as the # of an order number. */
const BEFORE_WORD = /^(?:<|mailto:|tel:|[#№](?=[a-z_-]*\d))+/i;
const AFTER_WORD = /(?<=[\p{L}\p{N}])[>.,;:!?]{1,3}$/u;

type Word = { readonly text: string; readonly isQuoted: boolean };

/** One list of words, or two: `4711 4712` can be two numbers, or one in two groups. */
export function readingsOf(text: string): string[][] {
  const words = Array.from(text.matchAll(WORD), ([written, quoted]) => ({
    text: quoted?.trim() ?? written,
    isQuoted: quoted !== undefined,
  })).filter((word) => word.text !== '' && (word.isQuoted || !LONE_SIGN.test(word.text)));
  if (words.length === 0 || words.length > MAX_WORDS) return [[text]];
  const [apart, joined]: [string[], string[]] = [[], []];
  for (let at = 0; at < words.length;) {
    const groups = words.slice(at, at + groupsAt(words, at)).map(withoutPunctuation);
    joined.push(groups.join(' '));
    apart.push(...(isOneNumber(groups) ? [groups.join(' ')] : groups));
    at += groups.length;
  }
  return [apart, joined];
}

function withoutPunctuation({ text: word, isQuoted }: Word): string {
  // A tag of XML is meant with its brackets.
  if (isQuoted || (word.startsWith('<') && !word.includes('@'))) return word;
  return (
    word
      .replace(BEFORE_WORD, '')
      .replace(AFTER_WORD, '')
      .replace(/(?<=[^,;:])[,;:]$/, '') || word
  );
}

/** How many words from this one on can be the groups of one number; at least 1. */
function groupsAt(words: readonly Word[], at: number): number {
  const isIban = IBAN_START.test(words[at]?.text ?? '');
  const groups: string[] = [];
  for (const { text, isQuoted } of words.slice(at)) {
    const group = text.replace(/[,;]$/, '');
    // A word after an IBAN can look like one of its groups.
    const fits = isIban
      ? IBAN_GROUP.test(group) && (groups.length < 3 || /\d|^[A-Z]+$/.test(group))
      : DIGITS.test(group);
    if (isQuoted || !fits) break;
    groups.push(group);
    if (group !== text || (isIban && group.length < 4)) break;
  }
  return groups.length > 1 && GroupedNumber.of(groups.join(' '), true) !== null ? groups.length : 1;
}

/** Nearly every event has the groups of `06 12 34 56 78` somewhere. */
const isOneNumber = (groups: readonly string[]): boolean =>
  /^[+(0a-z]/i.test(groups[0] ?? '') || (groups.length > 2 && groups.filter(({ length }) => length < 4).length > 1);
