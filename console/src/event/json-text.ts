// Reads valid JSON without parsing it, one level at a time. Parsing would round long numbers, reorder fields and hide
// repeated ones; and of a large content, only what is unfolded needs to be read.

/** A value, as a range of the text. */
export type Span = { readonly start: number; readonly end: number };
/** `name` is null in an array. */
export type Child = Span & { readonly name: string | null };

const SEPARATORS = ' \t\r\n,:';

export const isContainer = (text: string, { start }: Span): boolean => text[start] === '{' || text[start] === '[';

export function wholeOf(text: string): Span {
  return { start: skipSeparators(text, 0), end: text.trimEnd().length };
}

export function childrenOf(text: string, { start, end }: Span): Child[] {
  const children: Child[] = [];
  for (let at = skipSeparators(text, start + 1); at < end - 1;) {
    let name: string | null = null;
    if (text[start] === '{') {
      const nameEnd = endOfString(text, at);
      name = JSON.parse(text.slice(at, nameEnd)) as string;
      at = skipSeparators(text, nameEnd);
    }
    const valueEnd = endOfValue(text, at);
    children.push({ name, start: at, end: valueEnd });
    at = skipSeparators(text, valueEnd);
  }
  return children;
}

function skipSeparators(text: string, from: number): number {
  let at = from;
  while (at < text.length && SEPARATORS.includes(text.charAt(at))) at++;
  return at;
}

function endOfString(text: string, start: number): number {
  let at = start + 1;
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
  return at + 1;
}

function endOfValue(text: string, start: number): number {
  let at = start;
  for (let depth = 0; at < text.length;) {
    const char = text.charAt(at);
    if (depth === 0 && at > start && `${SEPARATORS}]}`.includes(char)) break;
    if (char === '{' || char === '[') depth++;
    else if (char === '}' || char === ']') depth--;
    at = char === '"' ? endOfString(text, at) : at + 1;
  }
  return at;
}
