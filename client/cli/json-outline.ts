// The shape of the JSON at the beginning of a file, which can end anywhere.
import { endOfString } from '../whole-numbers.ts';
import { nameIn } from '../json-parts.ts';

export type Outline = {
  /** Its name in an object, and otherwise empty. */
  readonly name: string;
  readonly kind: 'object' | 'list' | 'null' | 'value';
  readonly parts: Outline[];
  /** The text ends within it. */
  isCut: boolean;
};

/** No path to a list is that long, and the rules that use an outline call themselves for each level. */
const MAX_DEPTH = 20;

/** One for each document. Text that is no JSON gives values. */
export function outlinesOf(text: string): Outline[] {
  const documents: Outline[] = [];
  const open: Outline[] = [];
  const next = /"|[{}[\]]|[^\s"{}[\],:]+/g;
  const colon = /\s*:/y;
  let name = '';
  for (let match = next.exec(text); match !== null; match = next.exec(text)) {
    const [token] = match;
    if (token === '}' || token === ']') {
      const closed = open.pop();
      if (closed !== undefined) closed.isCut = false;
      continue;
    }
    if (token === '"') {
      colon.lastIndex = next.lastIndex = endOfString(text, match.index);
      if (colon.test(text)) {
        name = nameIn(text.slice(match.index, next.lastIndex)) ?? '';
        continue;
      }
    }
    const kind = token === '{' ? 'object' : token === '[' ? 'list' : token === 'null' ? 'null' : 'value';
    const outline: Outline = { name, kind, parts: [], isCut: kind === 'object' || kind === 'list' };
    // Such as the beginning of a name, where the text ends.
    const isStray = !outline.isCut && open.length > 0 && next.lastIndex === text.length;
    if (!isStray && open.length <= MAX_DEPTH) (open.at(-1)?.parts ?? documents).push(outline);
    if (outline.isCut) open.push(outline);
    name = '';
  }
  return documents;
}
