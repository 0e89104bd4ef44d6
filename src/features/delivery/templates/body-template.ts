// How a push describes a body of its own, and which mistakes that can have. `body-writer.ts` fills it.
import { z } from 'zod';
import { mistakesIn, namesIn } from './placeholders.ts';

export const MAX_TEMPLATE_LENGTH = 20_000;
export const MAX_PLACEHOLDERS = 200;
export const MAX_LEVELS = 32;
export type Encoding = 'json' | 'form' | 'xml' | 'text';

export const bodyFields = {
  body: z
    .union([z.string(), z.array(z.unknown()), z.record(z.string(), z.unknown())], 'must be a text, an object or a list')
    .optional()
    .describe('What is sent instead of the item, with placeholders such as `{body:/order}`. See docs/templates.md.'),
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
      'What a placeholder gets for a missing value, like `{"body:/coupon": "none"}`. Without one, the item is parked.',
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

type Path = readonly string[];

/** Not recursive, because each value would then pass a generator for each of its levels. */
function* valuesIn(whole: unknown): Generator<readonly [Path, unknown]> {
  const waiting: (readonly [Path, unknown])[] = [[[], whole]];
  for (let next; (next = waiting.pop());) {
    yield next;
    const [path, value] = next;
    if (typeof value !== 'object' || value === null) continue;
    for (const [name, inner] of Object.entries(value).toReversed()) waiting.push([path.concat(name), inner]);
  }
}

/** The names of its placeholders, also repeated and unknown ones. */
export const namesInBody = (body: unknown): string[] =>
  [...valuesIn(body)].flatMap(([, value]) => (typeof value === 'string' ? namesIn(value) : []));

/** Adds an issue for each mistake. */
export function checkBody(template: BodyTemplate, context: z.RefinementCtx): void {
  const fail = (message: string, ...path: Path): void => context.addIssue({ code: 'custom', message, path: [...path] });
  const { body, defaults = {} } = template;
  if (body === undefined && template.type !== undefined) fail('needs body', 'type');
  const field = body === undefined ? 'defaults' : 'body';
  if (valuesIn({ body, defaults }).some(([path]) => path.length > MAX_LEVELS + 1))
    return fail(`must have at most ${MAX_LEVELS} levels`, field);
  if (JSON.stringify([body, defaults]).length > MAX_TEMPLATE_LENGTH)
    return fail(`must have at most ${MAX_TEMPLATE_LENGTH} characters, together with defaults`, field);
  if (body === undefined) return;
  if (namesInBody(body).length > MAX_PLACEHOLDERS)
    return fail(`must have at most ${MAX_PLACEHOLDERS} placeholders`, 'body');
  const ofShape = mistakeInShape(template);
  if (ofShape !== null) fail(ofShape, 'body');
  for (const [path, value] of valuesIn(body)) {
    if (namesIn(path.at(-1) ?? '').length > 0) fail('the name of a field cannot have a placeholder', 'body', ...path);
    if (typeof value === 'string') for (const mistake of mistakesIn(value)) fail(mistake, 'body', ...path);
  }
}

function mistakeInShape(template: BodyTemplate): string | null {
  const { as, body } = template;
  const encoding = encodingOf(typeOf(template));
  if (as === 'original')
    return 'cannot be used with "as": "original", which sends the request of the sender; remove "as"';
  if (as !== 'item' && as !== 'text' && (encoding !== 'json' || typeof body === 'string' || Array.isArray(body)))
    return `must be the JSON object that ${as} expects; see docs/templates.md`;
  if (typeof body === 'string') {
    const isJson = encoding === 'json' || (template.type === undefined && /^\s*(?:\[\s*)?\{\s*"/.test(body));
    return isJson ? 'is JSON in a text; write it as an object, without quotes around it' : null;
  }
  if (encoding === 'xml' || encoding === 'text') return 'must be a text for this type';
  return encoding === 'form' && !isFlat(body)
    ? 'a form can only have fields with a text, a number, true or false'
    : null;
}

export const isFlat = (body: BodyTemplate['body']): boolean =>
  !Array.isArray(body) && Object.values(body ?? {}).every((value) => typeof value !== 'object');
