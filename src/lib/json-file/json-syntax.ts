// Parses JSON as people write it: with comments, and commas before a closing bracket.
import { type Node, type ParseError, parseTree, printParseErrorCode } from 'jsonc-parser';

export type { Node };

/** Something about a line of a file, from 1. The message quotes no value, because that could be a secret. */
export type Remark = { readonly line: number; readonly message: string };

/** `root` is missing if the mistakes leave the structure unclear. */
export type Syntax = { readonly root?: Node; readonly mistakes: readonly Remark[] };

const MAX_MISTAKES = 20;

export const lineAt = (text: string, offset: number): number => text.slice(0, offset).split(/\r\n?|\n/).length;

export function syntaxOf(text: string): Syntax {
  const errors: ParseError[] = [];
  let root: Node | undefined;
  try {
    root = parseTree(text, errors, { allowTrailingComma: true });
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    return { mistakes: [{ line: 1, message: 'it has too many brackets within each other' }] };
  }
  if (root === undefined && errors.length <= 1 && (errors[0]?.length ?? 0) === 0) {
    return { mistakes: [{ line: 1, message: 'it is empty; write its entries, or restore it' }] };
  }
  if (root !== undefined) keepDigits(root, text);
  const mistakes = new Map<number, Remark>();
  let isClear = true;
  for (const error of errors) {
    const code = printParseErrorCode(error.error);
    const isAboutStructure = code.endsWith('Expected');
    // After a mistake, the parser expects the wrong things.
    if ((isAboutStructure && !isClear) || mistakes.size === MAX_MISTAKES) continue;
    const mistake = mistakeOf(code, text, error.offset);
    if (!mistakes.has(mistake.line)) mistakes.set(mistake.line, mistake);
    isClear &&= code === 'CommaExpected';
    // The quotes of the rest would be taken the wrong way round.
    if (code === 'UnexpectedEndOfString') break;
  }
  return { ...(isClear && root !== undefined && { root }), mistakes: [...mistakes.values()] };
}

/** A double holds every number of this many digits. */
const EXACT_DIGITS = 15;

/** Whether this number of JSON can change as a double. */
export function isLongNumber(written: string): boolean {
  const [, whole, fraction = ''] = /^-?(\d+)(?:\.(\d+))?(?:e[-+]?\d+)?$/i.exec(written) ?? [];
  if (whole === undefined || String(Number(written)) === written) return false;
  const digits = `${whole}${fraction}`.replace(/^0+/, '');
  return /[1-9]/.test(digits.slice(EXACT_DIGITS));
}

/** Gives each long number its text as its value. */
function keepDigits(root: Node, text: string): void {
  const rest = [root];
  for (let node = rest.pop(); node !== undefined; node = rest.pop()) {
    const written = node.type === 'number' ? text.slice(node.offset, node.offset + node.length) : '';
    if (isLongNumber(written)) Object.assign(node, { value: written });
    for (const child of node.children ?? []) rest.push(child);
  }
}

const CURES: Readonly<Record<string, string>> = {
  PropertyNameExpected: 'a name in double quotes must come here; remove a comma or bracket too many',
  ValueExpected: 'a value is missing; add it, or remove a comma too many',
  ColonExpected: 'a colon is missing after the name',
  CloseBraceExpected: 'a } is missing here or above',
  CloseBracketExpected: 'a ] is missing here or above',
  EndOfFileExpected: 'there is more after the last }; remove it, or a } too many above',
  UnexpectedEndOfComment: 'a comment has no end; add */',
  UnexpectedEndOfString: 'a text has no closing quote on this line; add it',
  InvalidEscapeCharacter: 'a text has a single backslash; write / in paths, and \\\\ otherwise',
  InvalidUnicode: 'a text has a single backslash; write / in paths, and \\\\ otherwise',
  InvalidCharacter: 'a text has a tab or another control character; remove it, or write \\t',
};

/** By the beginning of what the parser does not know. */
const SYMBOL_CURES: readonly (readonly [RegExp, string])[] = [
  [/^['`‘’‚“”„«»]/, 'a text must be in straight double quotes: "…"'],
  [/^```/, 'this is the mark of a code block; remove the line'],
  [/^#/, 'a comment must begin with //'],
  [/^[=;]/, 'write a colon after a name, and a comma after a value'],
  [/^(<{7}|={7}|>{7})/, 'this is the mark of a conflict; resolve it'],
  [/^[\p{Z}\p{C}]/u, 'there is an invisible character, such as a no-break space; type the line again'],
  [/^(True|False|None|TRUE|FALSE|NULL)\b/, 'write true, false and null in small letters'],
];

function mistakeOf(code: string, text: string, offset: number): Remark {
  const line = lineAt(text, offset);
  const rest = text.slice(offset, offset + 20);
  const before = text.slice(0, offset).trimEnd();
  let cure = CURES[code] ?? 'put this name or text in double quotes';
  if (code === 'InvalidSymbol') cure = SYMBOL_CURES.findLast(([start]) => start.test(rest))?.[1] ?? cure;
  if (code === 'CommaExpected') {
    const previous = lineAt(text, before.length);
    cure =
      previous === line
        ? 'a comma is missing, or a text has a quote too many'
        : `a comma is missing after line ${previous}`;
    if (/^[\]}:]/.test(rest)) cure = 'a bracket or colon does not fit here; check the brackets above';
    if (/^\d/.test(rest) && /\d$/.test(before))
      cure = 'a number has a space or a zero in front; remove it, or use double quotes';
  }
  return { line: rest === '' ? lineAt(text, before.length) : line, message: `it is not valid JSON: ${cure}` };
}

/** The fields of an object, or the elements of a list by their numbers. `nameNode` is the name of a field. */
export function childrenOf(node: Node): { readonly name: string; readonly nameNode: Node; readonly value: Node }[] {
  return (node.children ?? []).flatMap((child, index) => {
    if (child.type !== 'property') return [{ name: String(index), nameNode: child, value: child }];
    const [nameNode, value] = child.children ?? [];
    return nameNode === undefined || value === undefined ? [] : [{ name: String(nameNode.value), nameNode, value }];
  });
}

/**
 * The same as `JSON.parse` gives: of two fields with one name, the last one counts. But a number that would lose digits, such
 * as a 64-bit id, is a text.
 */
export function valueOf(node: Node): unknown {
  if (node.type === 'array') return (node.children ?? []).map(valueOf);
  if (node.type !== 'object') return node.value as unknown;
  return Object.fromEntries(childrenOf(node).map(({ name, value }) => [name, valueOf(value)]));
}
