// Changes a list in the text of a JSON file, and keeps the comments around it.
import { applyEdits, createScanner, modify, findNodeAtLocation } from 'jsonc-parser';
import { type Node, syntaxOf, valueOf } from '../../lib/json-file/json-syntax.ts';

type WithId = { readonly id: string };

/** The text with these elements in the list `name`. It can remove elements, change their fields, and add others at the end. */
export function withElements(text: string, name: string, elements: readonly WithId[]): string {
  const ids = new Set(elements.map(({ id }) => id));
  let edited = text;
  // From the end, so that the offsets of the others stay right.
  for (const node of (listIn(text, name).children ?? []).toReversed()) {
    if (ids.delete((valueOf(node) as WithId).id)) continue;
    const end = node.offset + node.length;
    const comma = commaAfter(edited, end);
    const rest = comma === null ? edited.slice(end) : edited.slice(end, comma) + edited.slice(comma + 1);
    edited = edited.slice(0, node.offset).replace(/(?<=\n) +$/, '') + rest.replace(/^\r?\n/, '');
  }
  for (const element of elements) if (ids.has(element.id)) edited = withLast(edited, name, element);
  return withFields(edited, name, elements);
}

function withFields(text: string, name: string, elements: readonly WithId[]): string {
  const written = valueOf(listIn(text, name)) as Record<string, unknown>[];
  let edited = text;
  for (const [index, element] of elements.entries()) {
    for (const [field, value] of Object.entries(element)) {
      if (JSON.stringify(written[index]?.[field]) !== JSON.stringify(value))
        edited = applyEdits(edited, modify(edited, [name, index, field], value, {}));
    }
  }
  return edited;
}

function withLast(text: string, name: string, element: WithId): string {
  const list = listIn(text, name);
  const last = list.children?.at(-1);
  const end = list.offset + list.length - 1;
  const added = `\n${JSON.stringify(element, null, 2)}`.replaceAll('\n', '\n    ');
  const head = text.slice(0, end).trimEnd();
  const at = last === undefined ? null : last.offset + last.length;
  const separated = at === null || commaAfter(text, at) !== null ? head : `${head.slice(0, at)},${head.slice(at)}`;
  return `${separated}${added}\n  ${text.slice(end)}`;
}

function listIn(text: string, name: string): Node {
  const { root } = syntaxOf(text);
  const list = root === undefined ? undefined : findNodeAtLocation(root, [name]);
  if (list === undefined) throw new Error(`the text has no list ${name}`);
  return list;
}

/** Where the next token is, if that is a comma. */
function commaAfter(text: string, offset: number): number | null {
  const scanner = createScanner(text, true);
  scanner.setPosition(offset);
  scanner.scan();
  return text[scanner.getTokenOffset()] === ',' ? scanner.getTokenOffset() : null;
}
