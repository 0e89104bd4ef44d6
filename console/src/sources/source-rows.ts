// The configuration of a source in words.
import type { EntryDefinition } from '../../../client/index.ts';
import { counted } from '../format.ts';
import { isObject, textOf } from '../setup/draft.ts';
import { senderName } from './source-texts.ts';

type Row = readonly [title: string, text: string];

const SCHEMES: Readonly<Record<string, string>> = {
  hmac: 'Signs with an HMAC',
  'public-key': 'Signs with a private key',
  token: 'Sends a token',
  basic: 'Sends a user and a password',
};
const PARTS: Readonly<Record<string, string>> = { body: 'field', header: 'header', query: 'query parameter' };
const WHOLES: Readonly<Record<string, string>> = { body: 'the whole body', path: 'the path of the URL' };

/** `header:x-id` becomes "the header x-id". */
function valueText(selector: string): string {
  const [, part = '', name] = /^(body|header|query):(.+)$/s.exec(selector) ?? [];
  return name === undefined ? (WHOLES[selector] ?? selector) : `the ${PARTS[part]} ${name}`;
}

export const valuesText = (selectors: unknown): string => [selectors].flat().map(textOf).map(valueText).join(' and ');

const UNITS: Readonly<Record<string, string>> = { s: 'second', m: 'minute', h: 'hour', d: 'day' };

/** `2d` becomes "2 days". */
const timeText = (time: unknown): string =>
  textOf(time).replace(/^(\d+)([smhd])$/, (_, count: string, unit: string) => counted(Number(count), UNITS[unit]!));

function senderText({ verify, allow }: EntryDefinition): string {
  if (verify === 'none')
    return allow === undefined ? 'Anybody who knows the URL.' : 'Anybody at an allowed IP address.';
  if (!isObject(verify)) return 'Any client with an API key that has the scope items:write.';
  const scheme = textOf(verify['scheme']);
  const where = verify['header'] === undefined ? verify['in'] : `header:${textOf(verify['header'])}`;
  return `${SCHEMES[scheme] ?? senderName(scheme)}${where === undefined ? '' : `, in ${valuesText(where)}`}.`;
}

export function duplicatesText({ dedupKey, verify }: EntryDefinition): string {
  if (dedupKey === 'delivery') return 'Not recognised: every webhook is a new event.';
  if (dedupKey !== undefined) return `Recognised by ${valuesText(dedupKey)}.`;
  const hasPreset = isObject(verify) && !Object.hasOwn(SCHEMES, textOf(verify['scheme']));
  return hasPreset ? 'Recognised by the preset for this sender.' : 'Recognised by their content.';
}

const OPTIONAL: Readonly<Record<string, (value: unknown) => Row>> = {
  space: (value) => ['Space', `Only clients of the space (tenant) ${textOf(value)} see its events.`],
  allow: (value) => ['IP addresses', `It accepts only ${textOf(value)}.`],
  versionOf: (value) => ['Versions', `Each event is a version of the object in ${valuesText(value)}.`],
  version: (value) => ['Older versions', `Not saved, if ${valuesText(value)} is lower than in an earlier event.`],
  ignore: (value) => ['Ignored fields', `${textOf(value)}, when bodies are compared.`],
  items: (value) => [
    'Batches',
    value === 'none' ? 'A webhook is always one event.' : `A webhook can have several events, in ${valuesText(value)}.`,
  ],
  clients: (value) => ['Clients', `Only the API keys of ${textOf(value)} can post.`],
  headers: (value) => ['Headers', `The JSON of each event includes ${textOf(value)}.`],
  parameters: (value) => ['Parameters', `Stored although they look like credentials: ${textOf(value)}.`],
  hold: (value) => [
    'Outages',
    `While Redis is down, its webhooks are ${value === true ? 'held on disk, if HOLD_URL is set' : 'rejected'}.`,
  ],
  keepRejected: (value) => [
    'Wrong signatures',
    `Such webhooks ${value === true ? 'can be recovered for seven days' : 'are not stored, and cannot be recovered'}.`,
  ],
  timeout: (value) => ['Timeout', `The sender waits ${timeText(value)} for a response.`],
  senderRetries: (value) => [
    'Retries',
    `The sender ${value === true ? 'retries' : 'does not retry'} a failed webhook.`,
  ],
  rateLimit(value) {
    const { perSecond, burst } = isObject(value) ? value : {};
    const atOnce = burst === undefined ? '' : `, and ${textOf(burst)} at once`;
    return [
      'Rate limit',
      `Each instance accepts ${textOf(perSecond)} ${perSecond === 1 ? 'webhook' : 'webhooks'} a second${atOnce}.`,
    ];
  },
  maxBytes: (value) => ['Size', `An event can have up to ${textOf(value)} bytes.`],
  expectEvery: (value) => ['Silence', `You are warned after ${timeText(value)} without a webhook.`],
  forgetAfter: (value) => ['Retention', `Events are erased after ${timeText(value)}.`],
  response: () => ['Response', 'The sender gets a custom response.'],
  checks: () => ['Handshakes', 'It has custom responses to verification handshakes.'],
  echo: (value) => [
    'Challenge',
    `A verification handshake gets ${valuesText(isObject(value) ? value['from'] : value)} back.`,
  ],
};

/** A field that this version does not know is shown with its name. */
export function sourceRows(entry: EntryDefinition): Row[] {
  const { verify: _verify, dedupKey: _key, ...others } = entry;
  return [
    ['Sender', senderText(entry)],
    ['Duplicates', duplicatesText(entry)],
    ...Object.entries(others).map(([name, value]): Row => OPTIONAL[name]?.(value) ?? [name, textOf(value)]),
  ];
}
