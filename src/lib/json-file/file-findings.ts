// Gives the mistakes of a file their lines, and finds what is valid but may not be what its author meant.
import { dirname, resolve } from 'node:path';
import { childrenOf, lineAt, type Node, type Remark, syntaxOf } from './json-syntax.ts';
import { doubtAboutUrl, UNFILLED } from './pasted-url.ts';
import { headerDoubtsIn, onlyLineIn, secretLinesIn } from './secret-file.ts';

/** Without a line, it is about the whole file. */
export type Finding = { readonly path: string; readonly line?: number; readonly message: string };

/** A JSON file, with the texts of all files that were read for it, by their paths. */
export type ReadFiles = { readonly path: string; readonly texts: ReadonlyMap<string, string> };

/** `FILE:LINE`, which editors and terminals can open. */
export const fileAndLineOf = ({ path, line }: Finding): string => (line === undefined ? path : `${path}:${line}`);

export const findingText = (finding: Finding): string => `${fileAndLineOf(finding)}: ${finding.message}`;

/** A finding for each line of a message like that of a `FileError`. */
export function locate(message: string, { path, texts }: ReadFiles): Finding[] {
  const text = texts.get(path) ?? '';
  const { root } = syntaxOf(text);
  return message.split('\n').map((one) => {
    const [, line, rest = ''] = /^line (\d+): (.*)$/.exec(one) ?? [];
    if (line !== undefined) return { path, line: Number(line), message: rest };
    const node = root === undefined ? undefined : fieldOf(root, one);
    return { path, ...(node !== undefined && { line: lineAt(text, node.offset) }), message: one };
  });
}

/** The field that a message like `sources.shop.verify: …` is about, or the nearest one that the file has. */
function fieldOf(node: Node, message: string): Node | undefined {
  const children = childrenOf(node);
  // Names can contain dots, so the longest one fits best. Of equal ones, the last is in use.
  const [child] = children
    .filter(({ name }) => message.startsWith(`${name}.`) || message.startsWith(`${name}: `))
    .toReversed()
    .toSorted((a, b) => b.name.length - a.name.length);
  if (child !== undefined) return fieldOf(child.value, message.slice(child.name.length + 1)) ?? child.nameNode;
  return children.find(({ name }) => message.includes(`unknown field ${JSON.stringify(name)}`))?.nameNode;
}

export type Field = { readonly at: readonly string[]; readonly nameNode: Node; readonly value: Node };

/** All fields and elements, at any depth. */
export function* fieldsIn(node: Node, above: readonly string[] = []): Generator<Field> {
  for (const { name, nameNode, value } of childrenOf(node)) {
    const at = [...above, name];
    yield { at, nameNode, value };
    yield* fieldsIn(value, at);
  }
}

/** Finding a line takes a pass over the text. */
const MAX_WARNINGS = 100;

/** The warnings about a JSON file and its files of secrets. */
export function doubtsAbout({ path, texts }: ReadFiles): Finding[] {
  const text = texts.get(path) ?? '';
  const { root } = syntaxOf(text);
  if (root === undefined) return [];
  const doubts: Finding[] = [];
  /** The fields that name each file of secrets. */
  const secretFiles = new Map<string, string[]>();
  const earlier = new Map<string, Node>();
  for (const field of fieldsIn(root)) {
    const { at, nameNode, value } = field;
    const key = `${value.parent?.parent?.offset} ${at.join('.')}`;
    const doubt = doubtAbout(field, earlier.get(key), text);
    earlier.set(key, nameNode);
    if (doubt !== null)
      doubts.push({ path, line: lineAt(text, nameNode.offset), message: `${at.join('.')}: ${doubt}` });
    if (['secretFile', 'authorizationFile'].includes(at.at(-1) ?? '') || at.at(-2) === 'headerFiles') {
      const secretPath = resolve(dirname(path), String(value.value));
      secretFiles.set(secretPath, [...(secretFiles.get(secretPath) ?? []), at.join('.')]);
    }
    if (at.at(-1) === 'urlFile') {
      const urlPath = resolve(dirname(path), String(value.value));
      const ofUrl = doubtAboutUrl(onlyLineIn(texts.get(urlPath) ?? ''));
      if (ofUrl !== undefined) doubts.push({ path: urlPath, message: `the URL ${ofUrl} (${at.join('.')})` });
    }
    if (doubts.length >= MAX_WARNINGS) break;
  }
  for (const [secretPath, fields] of secretFiles) {
    const doubtsIn = fields.some((field) => field.endsWith('.secretFile')) ? secretDoubts : headerDoubtsIn;
    for (const { line, message } of doubtsIn(texts.get(secretPath) ?? ''))
      doubts.push({ path: secretPath, line, message: `${message} (${[...new Set(fields)].join(', ')})` });
  }
  return doubts;
}

/** A file of public keys has no secrets. */
const secretDoubts = (text: string): readonly Remark[] =>
  text.includes('-----BEGIN ') ? [] : secretLinesIn(text).doubts;

/** Their spaces are sent or compared on purpose. */
const MAY_HAVE_SPACES = new Set(['prefix', 'signs']);
const BLANK = /[\p{Cc}\u00a0]/u;
/** Not the joiners, which emoji and some scripts need. */
const INVISIBLE = /[\u00ad\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069\ufeff]/;
const QUOTED = /^["'`“„‘].*["'`”“’],?$/;

function doubtAbout({ at, value }: Field, twin: Node | undefined, text: string): string | null {
  if (twin !== undefined) {
    return `is also in line ${lineAt(text, twin.offset)}, and only this later one counts; rename or remove one of them`;
  }
  if (at[0] === 'clients' && at[2] === 'schema') return null;
  const name = at.at(-1) ?? '';
  const words = value.type === 'string' ? [name, String(value.value)] : [name];
  if (words.some((word) => word.includes('\uFFFD'))) return 'has a letter that is not UTF-8; save the file as UTF-8';
  const [, given = ''] = words;
  const isInBody = at.some((step, i) => step === 'push' && ['body', 'defaults'].includes(at[i + 1] ?? ''));
  if (name === 'url' && at.at(-2) === 'push') return doubtAboutUrl(given) ?? null;
  const isFixed = /^(?:subscriptions\.[^.]+\.)?push\.(?:oauth2|defaults|type)\b/.test(at.join('.'));
  if (isFixed && UNFILLED[0].test(given)) return `has a fixed value: ${UNFILLED[1]}`;
  if (at.includes('response') || isInBody) return null;
  const mayHaveSpaces = at.some((step) => MAY_HAVE_SPACES.has(step));
  if (words.some((word) => INVISIBLE.test(word) || (!mayHaveSpaces && (word !== word.trim() || BLANK.test(word)))))
    return 'has a space at one end or an invisible character, which counts; remove it';
  const isCompared = at.includes('where') || at.includes('verify');
  return isCompared && QUOTED.test(given) ? 'has quotes around its value, which count; remove them' : null;
}
