// Text of any length, with the searched text marked.
import { useState } from 'preact/hooks';
import { number } from '../format.ts';

const MAX_MARKS = 200;
/** Longer ones are whole bodies, which need no mark. */
const MAX_MARKED_LENGTH = 200;

/** Shorter words would mark half of an event. */
const MIN_WORD_LENGTH = 3;

const sourceOf = (text: string): string => text.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&').replaceAll(/['’]/g, "['’]");

/** Finds the searched text in any case, each of its words, and its digits in other groups. Null if there is nothing to mark. */
export function patternFor(searched: string): RegExp | null {
  const text = searched.replaceAll(/\p{Cf}/gu, '').trim();
  if (text === '' || text.length > MAX_MARKED_LENGTH) return null;
  const words = Array.from(text.matchAll(/["“„]([^"“”]+)["“”](?!\S)|\S+/g), ([word, quoted]) => quoted ?? word);
  const numbers = (text.match(/\d(?:[ ().,/-]{0,3}\d){5,}/g) ?? []).map((groups) =>
    (groups.match(/\d/g) ?? []).join('[ ().,/-]{0,3}'),
  );
  const marked = /^[[{]/.test(text) ? [] : words.filter(({ length }) => length >= MIN_WORD_LENGTH);
  return new RegExp(`(${[sourceOf(text), ...numbers, ...marked.map(sourceOf)].join('|')})`, 'i');
}

export function Marked({ text, pattern }: { readonly text: string; readonly pattern: RegExp | null }) {
  if (pattern === null) return <>{text}</>;
  const parts = text.split(pattern, 2 * MAX_MARKS);
  const rest = text.slice(parts.join('').length);
  return <>{[...parts.map((part, index) => (index % 2 === 0 ? part : <mark key={index}>{part}</mark>)), rest]}</>;
}

/** A browser needs seconds to lay out a megabyte. */
const MORE_LENGTH = 50_000;

type Props = { readonly text: string; readonly pattern: RegExp | null; readonly firstLength: number };

export function LongText({ text, pattern, firstLength }: Props) {
  const [length, setLength] = useState(firstLength);
  return (
    <>
      <Marked text={text.slice(0, length)} pattern={pattern} />
      {text.length > length && (
        <button class="more" onClick={() => setLength(length + MORE_LENGTH)}>
          Show more ({number(text.length - length)} characters left)
        </button>
      )}
    </>
  );
}
