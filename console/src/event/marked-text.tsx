// Text of any length, with the searched text marked.
import { useState } from 'preact/hooks';
import { number } from '../format.ts';

const MAX_MARKS = 200;
/** Longer ones are whole bodies, which need no mark. */
const MAX_MARKED_LENGTH = 200;

/** Finds the searched text in any case. Null if there is nothing to mark. */
export function patternFor(searched: string): RegExp | null {
  if (searched === '' || searched.length > MAX_MARKED_LENGTH) return null;
  return new RegExp(`(${searched.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&')})`, 'i');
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
