// What the forms call the fields of an entry, and the texts of the service in these words.
import { ProblemError } from '../../../client/index.ts';
import { sentence } from '../format.ts';
import { TESTS } from './conditions.ts';

export const LABELS = {
  verify: 'Sender',
  'verify.header': 'Header with the signature',
  'verify.prefix': 'Text before the signature',
  'verify.algorithm': 'Hash',
  'verify.encoding': 'Encoding',
  'verify.in': 'Location of the token',
  clients: 'Accept only these clients',
  allow: 'Accept only these IP addresses',
  dedupKey: 'Recognise duplicates by',
  versionOf: 'Keep versions of each object by',
  version: 'Field with the sender’s version',
  expectEvery: 'Warn me after a silence of',
  forgetAfter: 'Erase events after',
  'rateLimit.perSecond': 'Most webhooks a second',
  'rateLimit.burst': 'Most webhooks at once',
  spaces: 'Spaces',
  sources: 'Sources',
  where: 'Filter',
  from: 'Begin with',
  delay: 'Delay',
  retryAfter: 'Pauses between attempts',
  parkAfter: 'Park a failing event after',
  orderKey: 'Deliver in order by',
  outdated: 'If an event is older than one that was delivered',
  'outdated.version': 'Field with its version',
  'push.as': 'Events are',
  'push.url': 'Address of your handler',
  'push.method': 'Method',
  'push.headers': 'Headers',
  'push.body': 'Body',
  'push.type': 'Content-Type',
  'push.defaults': 'Default',
  'push.oauth2': 'Get a token with OAuth 2 (client credentials)',
  'push.oauth2.url': 'Token URL',
  'push.oauth2.clientId': 'Client ID',
  'push.oauth2.scope': 'Scope',
  'push.oauth2.credentialsIn': 'Send the credentials',
  'push.oauth2.parameters': 'Further parameters',
  'push.concurrency': 'Requests at a time',
  'push.timeoutSeconds': 'Timeout in seconds',
  'push.perSecond': 'Requests per second',
  'push.perMinute': 'Or requests per minute',
} as const;
export type Path = keyof typeof LABELS;

const PATHS = Object.keys(LABELS) as Path[];
/** Not every quoted word, because it can be a value of the user. */
const JSON_NAME =
  /(?<=^|\s)(?:"(allow|clients|from|prefix|encoding|algorithm|body|headers)"|"?([a-z]+[A-Z][a-z]+)\b"?)/g;

/** The service words its texts for the JSON of an entry. */
export const inWordsOfForm = (text: string): string =>
  text
    .replace('use {"prefix": "…"}', `choose “${TESTS.prefix}”, and leave out the *`)
    .replace(', without quotes', '')
    .replaceAll(JSON_NAME, (written, word?: string, name = word) => {
      // Of two fields with one name, the service speaks only of that of a push.
      const path = PATHS.findLast((one) => one.split('.').at(-1) === name);
      return path === undefined ? written : `“${LABELS[path]}”`;
    });

/** These have the same field in several forms, under different labels. */
const SUBJECTS = [
  [/^\/secrets(?:\/\d+)?$/, 'The secret'],
  [/^(?:\/push)?\/url$/, 'The URL'],
  [/^\/authorization$/, 'The header'],
  [/^\/clientSecret$/, 'The client secret'],
] as const;

/** A sentence for each field that the service has refused. One that no form has keeps its name, as all do with `isJson`. */
export const errorsOf = (error: unknown, isJson = false): string[] =>
  error instanceof ProblemError
    ? error.errors.map(({ pointer, detail }) => errorText(pointer ?? '', detail, isJson))
    : [];

function errorText(pointer: string, detail: string, isJson: boolean): string {
  const path = pointer.slice(1).replaceAll('/', '.').replaceAll('~1', '/').replaceAll('~0', '~');
  if (isJson) return path === '' ? sentence(detail) : `${path}: ${detail}`;
  const text = inWordsOfForm(detail);
  const [, subject] = SUBJECTS.find(([pattern]) => pattern.test(pointer)) ?? [];
  if (subject !== undefined) return sentence(/^(?:is|must|can|needs|has) /.test(text) ? `${subject} ${text}` : text);
  const field = PATHS.findLast((one) => `${path}.`.startsWith(`${one}.`));
  if (field === undefined) return path === '' ? sentence(text) : `${path}: ${text}`;
  const part = path.slice(field.length + 1).replace(/^\d+$/, (index) => `value ${Number(index) + 1}`);
  return sentence(`“${LABELS[field]}”${part && ` (${part})`}: ${text}`);
}
