// How a push describes a body of its own, and which mistakes that can have. `body-writer.ts` fills it.
import { z } from 'zod';
import { isCredentialName, repeatsUrl } from '../items/credentials.ts';
import { type FieldSelector, parseSelector, PLACEHOLDER } from '../items/field-selector.ts';

const MAX_TEMPLATE_LENGTH = 20_000;
const MAX_PLACEHOLDERS = 200;
const MAX_LEVELS = 32;
const WORDS = ['id', 'source', 'createdAt', 'link', 'nowMs'] as const;
const KNOWN = `{body:/POINTER}, {body}, {header:NAME}, {query:NAME}, ${WORDS.map((word) => `{${word}}`).join(', ')}`;
/** Such as `{/order}` and `{body.order}`, which would be sent as they are. */
const NEAR_MISS = /\{\s*(?:\/[\w/*~-]+\s*|(?:body|header|query)\s*[.:/][^{}"]*)\}/;
/** With the body, a signature lets anybody repeat the webhook. */
const SIGNATURE = /signature|hmac|(?:^|[-_.])sig$/i;

/** Microsoft Graph is the only sender whose source has its secret in the content. */
export const SECRET_IN_BODY = 'clientState';

/** `key` is what stands between the braces. */
export type Placeholder = { readonly key: string } & (FieldSelector | { readonly place: (typeof WORDS)[number] });
export type Encoding = 'json' | 'form' | 'xml' | 'text';

export const bodyFields = {
  body: z
    .union([z.string(), z.array(z.unknown()), z.record(z.string(), z.unknown())], 'must be a text, an object or a list')
    .optional()
    .describe('What is sent instead of the item, with placeholders such as `{body:/order}`. See docs/chat.md.'),
  type: z
    .string()
    .max(200)
    .refine(
      (type): boolean => encodingOf(type) !== null,
      'must be a type of JSON or XML, application/x-www-form-urlencoded, text/html or text/plain, in UTF-8',
    )
    .optional()
    .describe(
      'The Content-Type of `body`. By default JSON for an object, XML for a text that begins with `<`, else plain text.',
    ),
  defaults: z
    .record(z.string(), z.unknown())
    .optional()
    .describe(
      'What `body` gets for a missing value, like `{"body:/coupon": "none"}`. Without one, the item is parked.',
    ),
};

export type BodyTemplate = z.output<z.ZodObject<typeof bodyFields>> & { readonly as: string };

/** Null for a type in which we cannot keep a value apart from the text around it. */
export function encodingOf(type: string): Encoding | null {
  const [, name = '', parameters = ''] = /^([\w.+-]+\/[\w.+-]+)(;[ -~]*)?$/.exec(type.toLowerCase()) ?? [];
  if (/charset=(?!"?utf-8)/.test(parameters)) return null;
  if (name.endsWith('json')) return 'json';
  if (name === 'application/x-www-form-urlencoded') return 'form';
  return /[/+]xml$|^text\/html$/.test(name) ? 'xml' : name === 'text/plain' ? 'text' : null;
}

export function typeOf({ as, body, type }: BodyTemplate): string {
  if (typeof body !== 'string') return type ?? 'application/json';
  return type ?? `text/${as !== 'text' && /^\s*</.test(body) ? 'xml' : 'plain'}; charset=utf-8`;
}

function placeholderIn(name: string): Placeholder | null {
  const place = WORDS.find((word) => word === name);
  if (place !== undefined) return { key: name, place };
  const at = name === 'body' ? ({ place: 'body', path: [] } as const) : parseSelector(name);
  return at && { key: name, ...at };
}

/** The literal texts and placeholders of a valid text. */
export const piecesOf = (text: string): (string | Placeholder)[] =>
  text
    .split(PLACEHOLDER)
    .map((piece, i) => (i % 2 === 0 ? piece : (placeholderIn(piece) as Placeholder)))
    .filter((piece) => piece !== '');

type Path = readonly string[];

function* valuesIn(value: unknown, path: Path = []): Generator<readonly [Path, unknown]> {
  yield [path, value];
  if (typeof value !== 'object' || value === null) return;
  for (const [name, inner] of Object.entries(value)) yield* valuesIn(inner, [...path, name]);
}

const namesIn = (text: string): string[] => text.split(PLACEHOLDER).filter((_, i) => i % 2 === 1);

/** The names of all placeholders, also repeated and unknown ones. */
export const placeholderNamesOf = ({ body }: Pick<BodyTemplate, 'body'>): string[] =>
  [...valuesIn(body)].flatMap(([, value]) => (typeof value === 'string' ? namesIn(value) : []));

/** Adds an issue for each mistake. */
export function checkBody(template: BodyTemplate, context: z.RefinementCtx): void {
  const fail = (message: string, ...path: Path): void => context.addIssue({ code: 'custom', message, path: [...path] });
  const { body, defaults = {} } = template;
  if (body === undefined) {
    for (const field of ['type', 'defaults'] as const) if (template[field] !== undefined) fail('needs body', field);
    return;
  }
  if (valuesIn({ body, defaults }).some(([path]) => path.length > MAX_LEVELS + 1))
    return fail(`must have at most ${MAX_LEVELS} levels`, 'body');
  if (JSON.stringify([body, defaults]).length > MAX_TEMPLATE_LENGTH)
    return fail(`must have at most ${MAX_TEMPLATE_LENGTH} characters, together with defaults`, 'body');
  const used = placeholderNamesOf(template);
  if (used.length > MAX_PLACEHOLDERS) return fail(`must have at most ${MAX_PLACEHOLDERS} placeholders`, 'body');
  const ofShape = mistakeInShape(template);
  if (ofShape !== null) fail(ofShape, 'body');
  for (const [path, value] of valuesIn(body)) {
    if (PLACEHOLDER.test(path.at(-1) ?? '')) fail('the name of a field cannot have a placeholder', 'body', ...path);
    if (typeof value === 'string') for (const mistake of mistakesIn(value)) fail(mistake, 'body', ...path);
  }
  for (const name of Object.keys(defaults).filter((one) => !used.includes(one)))
    fail('is no placeholder of body; write it as there, without the braces, like body:/coupon', 'defaults', name);
}

function mistakeInShape(template: BodyTemplate): string | null {
  const { as, body } = template;
  const encoding = encodingOf(typeOf(template));
  if (as === 'original')
    return 'cannot be used with "as": "original", which sends the request of the sender; remove "as"';
  if (as !== 'item' && as !== 'text' && (encoding !== 'json' || typeof body === 'string' || Array.isArray(body)))
    return `must be the JSON object that ${as} expects; see docs/chat.md`;
  if (typeof body === 'string') {
    const isJson = encoding === 'json' || (template.type === undefined && /^\s*(?:\[\s*)?\{\s*"/.test(body));
    return isJson ? 'is JSON in a text; write it as an object, without quotes around it' : null;
  }
  if (encoding === 'xml' || encoding === 'text') return 'must be a text for this type';
  const isFlat = !Array.isArray(body) && Object.values(body ?? {}).every((value) => typeof value !== 'object');
  return encoding === 'form' && !isFlat ? 'a form can only have fields with a text, a number, true or false' : null;
}

function isCredential(at: Placeholder): boolean {
  if (at.place === 'body') return at.path.includes(SECRET_IN_BODY);
  if (at.place !== 'header' && at.place !== 'query') return false;
  return isCredentialName(at.name) || repeatsUrl(at.name) || SIGNATURE.test(at.name);
}

function mistakesIn(text: string): string[] {
  const [miss] =
    NEAR_MISS.exec(
      text
        .split(PLACEHOLDER)
        .filter((_, i) => i % 2 === 0)
        .join('x'),
    ) ?? [];
  return [...namesIn(text), ...(miss === undefined ? [] : [miss.slice(1, -1)])].flatMap((name) => {
    const [at, shown] = [placeholderIn(name), `{${name.replaceAll(/\s/g, ' ').slice(0, 100)}}`];
    if (at === null) return `${shown} is no placeholder; there are ${KNOWN}`;
    return isCredential(at) ? `${shown} can be a credential of the sender, and is never passed on; remove it` : [];
  });
}

const IN_EVERY_NOTICE = ['kind', 'state', 'since', 'problem', 'text', 'url'].map((field) => `body:/${field}`);

const named = (names: readonly string[]): string => [...new Set(names)].map((name) => `{${name}}`).join(', ');

/** Why a notice could be parked with this body, or null. Nobody would be notified of that. */
export function lackingInNotices({ body, defaults = {} }: BodyTemplate): string | null {
  const lacking = placeholderNamesOf({ body }).filter(
    (name) => name.includes(':') && !IN_EVERY_NOTICE.includes(name) && !Object.hasOwn(defaults, name),
  );
  return lacking.length === 0
    ? null
    : `not every notice has a value for ${named(lacking)}; add defaults, or use ${named(IN_EVERY_NOTICE)}`;
}
