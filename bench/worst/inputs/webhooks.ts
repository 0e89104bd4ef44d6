// The costliest webhooks, from strangers and from real senders.
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { MAX_BODY_BYTES } from '../../../src/http/server/limits.ts';
import { MAX_WEBHOOK_ITEMS } from '../../../src/model/body/json-lines.ts';
import { MAX_HEAD_ENTRIES, MAX_HEADS_LENGTH, MAX_PARTS } from '../../../src/model/body/multipart.ts';
import {
  MAX_UNVERIFIED_FIELDS,
  MAX_UNVERIFIED_GROWTH_BYTES,
  MAX_UNVERIFIED_VALUES,
} from '../../../src/features/sources/signing/signed-text.ts';
import { MAX_FORM_FIELDS } from '../../../src/features/intake/webhook-limits.ts';
import { filled, times, type WorstInput, type WorstRequest } from '../input.ts';
import { filters } from './filters.ts';

/** Leaves room for what makes a request unique. */
const LARGEST = MAX_BODY_BYTES - 100;
const CONTENT = 2 ** 20 - 100;
const FORM = { 'content-type': 'application/x-www-form-urlencoded' };
const MULTIPART = { 'content-type': 'multipart/form-data; boundary=b0' };
const SECRETS = ['a', 'b'].map((letter) => letter.repeat(32));
const wrong = (bytes: number, encoding: 'hex' | 'base64' = 'base64'): string => Buffer.alloc(bytes).toString(encoding);
const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');

type Sent = Omit<WorstRequest, 'path'> & { readonly query?: string };
let sources = 0;

function input(name: string, status: number, entry: object, sent: (n: number) => Sent, secrets?: object): WorstInput {
  const source = `hook-${sources++}`;
  return {
    name,
    status,
    isStranger: status === 401,
    async prepare(service) {
      await service.configure('sources', source, { timeout: '60s', ...entry }, secrets);
      const nth = (n: number): WorstRequest => {
        const { query = '', ...request } = sent(n);
        return { path: `/v1/sources/${source}${query}`, encoding: 'gzip', ...request };
      };
      return status === 201 ? nth : nth(0);
    },
  };
}

const stranger = (scheme: string, name: string, sent: () => Sent, secrets: object = { secrets: SECRETS }) =>
  input(`stranger at ${scheme}, ${name}`, 401, { verify: { scheme } }, sent, secrets);

const sender = (name: string, status: number, rules: object, sent: (n: number) => Sent) =>
  input(`sender, ${name}`, status, { verify: 'none', ...rules }, sent);

const GITHUB = { 'x-hub-signature-256': `sha256=${wrong(32, 'hex')}` };
/** With these and a query, there are dozens of URLs that the sender may have signed. */
const HOSTS = { host: 'a.example:1', 'x-forwarded-host': 'b.example:2' };
const QUERY = '?a=%7e+"b"&c';
const MANDRILL = { ...FORM, ...HOSTS, 'x-mandrill-signature': wrong(20) };
const TWILIO = { ...FORM, ...HOSTS, 'x-twilio-signature': `${wrong(20)},${wrong(32)}` };
const DOCUSIGN = Object.fromEntries(times(100, (n) => [`x-docusign-signature-${n + 1}`, wrong(32)]));
const DISCORD = { 'x-signature-ed25519': times(8, () => wrong(64, 'hex')).join(), 'x-signature-timestamp': '1' };
const mailgunFields = (): string => `signature=${wrong(32, 'hex')}&timestamp=${Math.floor(Date.now() / 1_000)}&token=`;
const publicKey = (): object => ({
  secrets: [generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'der' }).toString('base64')],
});

const part = (name: string, value: string, head = ''): string =>
  `--b0\r\nContent-Disposition: form-data; name="${name}"\r\n${head}\r\n${value}\r\n`;
const fields = (count: number, value = '1'): string => times(count, (n) => `${n.toString(36)}=${value}`).join('&');
const jsonFields = (count: number): string => times(count, (n) => `"${n.toString(36)}":0`).join();
const events = (n: number, count: number, note = ''): string => JSON.stringify(times(count, (i) => ({ n, i, note })));

const strangers = [
  // What every rejection costs.
  stranger('github', 'an empty object', () => ({ headers: GITHUB, body: '{}' })),
  stranger('github', 'JSON of 8 MiB', () => ({ headers: GITHUB, body: filled(LARGEST, '[', '0,', '0]') })),
  stranger('github', 'above 8 MiB', () => ({ headers: GITHUB, body: ' '.repeat(MAX_BODY_BYTES + 1) })),
  stranger('github', 'random bytes, which are kept', () => ({ headers: GITHUB, body: randomBytes(LARGEST - 9_999) })),
  stranger('github', 'another charset', () => ({
    headers: { ...GITHUB, 'content-type': 'text/plain; charset=windows-1252' },
    body: Buffer.alloc(LARGEST, 0x80),
  })),
  stranger('github', 'a long query', () => ({ headers: GITHUB, query: `?${'sig=123456&'.repeat(2_500)}`, body: '{}' })),
  stranger('docusign', '100 signatures', () => ({ headers: DOCUSIGN, body: ' '.repeat(LARGEST) })),
  stranger('discord', '8 signatures', () => ({ headers: DISCORD, body: ' '.repeat(LARGEST) }), publicKey()),
  stranger('slack', 'open brackets', () => ({ body: '['.repeat(LARGEST) })),
  stranger('mandrill', 'escapes in Latin-1', () => ({
    headers: MANDRILL,
    query: QUERY,
    body: filled(LARGEST, 'a=', '%e4', ''),
  })),
  stranger('mandrill', 'a handshake with control characters', () => ({
    headers: MANDRILL,
    body: filled(LARGEST, 'mandrill_events=[]&a=', '\u0001', ''),
  })),
  stranger('twilio', 'raw bytes and many URLs', () => ({
    headers: TWILIO,
    query: QUERY,
    body: latin1(filled(LARGEST, 'a=%e4', '\xe4', '')),
  })),
  stranger('twilio', 'escapes in Latin-1, the most raw bytes and many URLs', () => ({
    headers: TWILIO,
    query: QUERY,
    body: latin1(filled(LARGEST, `a=${'\xe4'.repeat(MAX_UNVERIFIED_GROWTH_BYTES)}`, '%e4', '')),
  })),
  stranger('twilio', '200 KB and many URLs', () => ({
    headers: TWILIO,
    query: QUERY,
    body: filled(2e5, 'a=', '+', ''),
  })),
  ...[MAX_UNVERIFIED_FIELDS - 3, MAX_UNVERIFIED_FIELDS].map((count, above) =>
    stranger('mailgun', `${above ? 'above' : 'below'} the fields of a form`, () => ({
      headers: { 'content-type': `${FORM['content-type']}; charset=shift_jis` },
      body: `${mailgunFields()}&${fields(count, '%93%fa'.repeat(1_300))}`,
    })),
  ),
  stranger('mailgun', 'a long signed field', () => ({ body: filled(LARGEST, mailgunFields(), '+', '') })),
  ...[MAX_PARTS - 2, MAX_PARTS].map((count, above) =>
    stranger('mailgun', `${above ? 'above' : 'below'} the parts of a multipart form`, () => ({
      headers: MULTIPART,
      body: latin1(
        `${part('a', '\xe4'.repeat(8_000), 'Content-Type: text/plain; charset=koi8-r\r\n').repeat(count)}--b0--`,
      ),
    })),
  ),
  ...[MAX_HEADS_LENGTH - 100, LARGEST - 100].map((length, above) =>
    stranger('mailgun', `${above ? 'above' : 'below'} the headers of a multipart form`, () => ({
      headers: MULTIPART,
      body: `${part('a', '', filled(length, '', 'a:\r\n', ''))}--b0--`,
    })),
  ),
  stranger('mailgun', 'below the lines in the headers of a multipart form', () => ({
    headers: MULTIPART,
    body: `${part('a', '', 'a:\r\n'.repeat(MAX_HEAD_ENTRIES / MAX_PARTS - 2)).repeat(MAX_PARTS - 2)}--b0--`,
  })),
  stranger('mailgun', 'a part in base64', () => ({
    headers: MULTIPART,
    body: `${part('signature', '/'.repeat(LARGEST - 200), 'Content-Transfer-Encoding: base64\r\n')}--b0--`,
  })),
  stranger(
    'adyen',
    'a large event',
    () => ({
      body: filled(
        LARGEST,
        `{"notificationItems":[{"NotificationRequestItem":{"additionalData":{"hmacSignature":"${wrong(32)}","a":"`,
        String.raw`\n`,
        '"}}}]}',
      ),
    }),
    { secrets: SECRETS },
  ),
  ...[MAX_UNVERIFIED_VALUES - 9, MAX_UNVERIFIED_VALUES].map((count, above) =>
    stranger('microsoft-graph', `${above ? 'above' : 'below'} the values of JSON`, () => ({
      body: `{"value":[{${jsonFields(count)}}]}`,
    })),
  ),
].map((one) => (one.name.endsWith('above 8 MiB') ? { ...one, status: 413 } : one));

const LIST = { items: 'body:/events' };

const senders = [
  sender('10,000 events in 8 MiB', 201, LIST, (n) => ({
    body: `{"events":${events(n, MAX_WEBHOOK_ITEMS, 'x'.repeat(800))}}`,
  })),
  sender('above the events of a list', 413, LIST, () => ({ body: filled(LARGEST, '{"events":[', '0,', '0]}') })),
  sender('above the events of JSON lines', 413, LIST, () => ({ body: filled(LARGEST, '', '{"events":[0,0]}\n', '') })),
  sender('a JSON line of open brackets', 413, LIST, () => ({
    headers: { 'content-type': 'application/x-ndjson' },
    body: filled(LARGEST, '{}\n', '[', ''),
  })),
  sender('a list without events', 413, { items: 'body:/*/a' }, () => ({ body: filled(LARGEST, '[', '{},', '{}]') })),
  sender('an object without its list', 413, LIST, () => ({ body: `{${jsonFields(900_000)}}` })),
  sender('eight events of 1 MiB', 201, LIST, (n) => ({
    body: `{"events":[${times(8, (i) => filled(CONTENT - 100, `[${n},${i},`, '0,', '0]')).join()}]}`,
  })),
  sender('a list in a large envelope', 201, LIST, (n) => ({
    body: `{"a":"${'x'.repeat(40_000)}","events":${events(n, 1_000)}}`,
  })),
  sender('an event in an envelope of 8 MiB with escapes', 201, LIST, (n) => ({
    // Otherwise the few compressed bytes would be stored.
    encoding: undefined,
    body: filled(LARGEST, `{"events":[{"n":${n}}],"a":"€`, String.raw`\"`, '"}'),
  })),
  sender('a list in a form of 8 MiB', 201, LIST, (n) => ({
    headers: FORM,
    body: `events=${encodeURIComponent(events(n, 1_000, 'x'.repeat(8_000)))}`,
  })),
  ...[MAX_FORM_FIELDS - 1, 880_000].map((count, above) =>
    sender(`a list ${above ? 'above' : 'below'} the fields of a form`, above ? 413 : 201, LIST, (n) => ({
      headers: FORM,
      body: `${fields(count).replace(/\bevents=/, 'other=')}&events=${encodeURIComponent(events(n, 1_000))}`,
    })),
  ),
  ...[1_000, MAX_WEBHOOK_ITEMS].map((count, above) =>
    sender(`a list ${above ? 'above' : 'below'} what its events repeat`, above ? 413 : 201, LIST, (n) => ({
      query: `?${fields(3_000)}`,
      body: `{"events":${events(n, count)}}`,
    })),
  ),
  sender('ignored fields in JSON', 201, { ignore: ['/*/a'] }, (n) => ({ body: filled(CONTENT, `[${n},`, '0,', '0]') })),
  sender('ignored fields in many objects', 201, { ignore: ['/a/*/t'] }, (n) => ({
    body: filled(CONTENT, `{"a":[${n},`, '{"t":1,"p":1},', '0]}'),
  })),
  sender('ignored fields in a form', 201, { ignore: ['/a'] }, (n) => ({
    headers: FORM,
    body: `n_=${n}&${fields(MAX_FORM_FIELDS - 1, '%e4')}`,
  })),
  sender('a multipart form of boundaries', 201, {}, (n) => ({
    headers: MULTIPART,
    body: filled(CONTENT, String(n), '\n--b0', ''),
  })),
];

const held = (name: string, rules: object, bodyOf: (n: number) => string): WorstInput => ({
  name: `sender, held and then saved, ${name}`,
  status: 200,
  storage: name,
  holds: true,
  isSavedAfterHolding: true,
  async prepare(service) {
    await service.configure('sources', 'held', { verify: 'none', timeout: '60s', ...rules });
    await service.pauseWrites();
    return (n) => ({ path: '/v1/sources/held', body: bodyOf(n) });
  },
});

const HELD = [
  held('1,000 events in 8 MiB', LIST, (n) => `{"events":${events(n, 1_000, randomBytes(6_000).toString('base64'))}}`),
  held('decimals in 1 MiB', {}, (n) => filled(CONTENT, `[${n},`, '1.0,', '0]')),
  held('an envelope of 8 MiB with escapes', LIST, (n) =>
    filled(LARGEST, `{"events":[{"n":${n}}],"a":"€`, String.raw`\"`, '"}'),
  ),
];

export const webhooks: readonly WorstInput[] = [...strangers, ...senders, ...filters, ...HELD];
