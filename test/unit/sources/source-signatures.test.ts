// Signatures of deliveries: valid ones from the documentation or libraries of senders, and invalid ones.
import { createHash, createHmac, generateKeyPairSync, sign } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { answerToCheck } from '../../../src/features/sources/echo.ts';
import { verify as proofOf, type Verifier } from '../../../src/features/sources/signing/verify.ts';
import { secretOf, sourceWith, webhook } from '../../support/sources.ts';

type Sent = Parameters<typeof webhook>[0];

/** Which of the secrets signed a delivery that arrives at this time, or null. */
function signerOf(verify: object, secrets: string, sent: Sent, atSeconds = 0): string | null {
  return secretOf(
    sourceWith({ verify: { secretFile: 'secret', ...verify } }, secrets),
    webhook(sent),
    atSeconds * 1_000,
  );
}
const isGenuine = (...delivered: Parameters<typeof signerOf>): boolean => signerOf(...delivered) !== null;

type Example = {
  /** The origin of signature and secret. */
  readonly from: string;
  readonly verify: object;
  readonly secret: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  /** When it was signed, for signatures with a timestamp. */
  readonly atSeconds?: number;
};

const REFERENCE = { id: 'msg_p5jXN8AQM9LWM0D4loKWxJek', signature: 'v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=' };
const STANDARD = {
  verify: { scheme: 'standard-webhooks' },
  secret: 'whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw',
  body: '{"test": 2432232314}',
  atSeconds: 1_614_265_330,
};
const STRIPE: Example = {
  from: 'generateTestHeaderString of stripe 23.3.0',
  verify: { scheme: 'stripe' },
  secret: 'whsec_test_secret',
  headers: { 'stripe-signature': 't=1686089970,v1=6d13f4022d48fd38cb46c0bdb3cab802ca3295e88e637cb220c2093d4fa62ee5' },
  body: '{"id":"evt_1NG8Du2eZvKYlo2CUI79vXWy","object":"event","type":"charge.succeeded"}',
  atSeconds: 1_686_089_970,
};

describe.each<Example>([
  {
    from: 'the reference vector of Standard Webhooks',
    ...STANDARD,
    headers: {
      'webhook-id': REFERENCE.id,
      'webhook-timestamp': '1614265330',
      'webhook-signature': REFERENCE.signature,
    },
  },
  {
    from: 'the same vector, with the headers of Svix',
    ...STANDARD,
    headers: { 'svix-id': REFERENCE.id, 'svix-timestamp': '1614265330', 'svix-signature': REFERENCE.signature },
  },
  STRIPE,
  {
    from: "GitHub's page on validating webhook deliveries",
    verify: { scheme: 'github' },
    secret: "It's a Secret to Everybody",
    headers: { 'x-hub-signature-256': 'sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17' },
    body: 'Hello, World!',
  },
  {
    from: "Slack's page on verifying requests",
    verify: { scheme: 'slack' },
    secret: '8f742231b10e8888abcd99yyyzzz85a5',
    headers: {
      'x-slack-request-timestamp': '1531420618',
      'x-slack-signature': 'v0=a2114d57b48eac39b9ad189dd8316235a7b4a8d21a10bd27519666489c69b503',
    },
    body: 'token=xyzz0WbapA4vBCDEFasx0q6G&team_id=T1DC2JH3J&team_domain=testteamnow&channel_id=G8PSS9T3V&channel_name=foobar&user_id=U2CERLKJA&user_name=roadrunner&command=%2Fwebhook-collect&text=&response_url=https%3A%2F%2Fhooks.slack.com%2Fcommands%2FT1DC2JH3J%2F397700885554%2F96rGlfmibIGlgcZRskXaIFfN&trigger_id=398738663015.47445629121.803a0bc887a14d10d2c447fce8b6703c',
    atSeconds: 1_531_420_618,
  },
  {
    from: 'test case 2 of RFC 4231, as an HMAC in hex',
    verify: { scheme: 'hmac', header: 'X-Signature', encoding: 'hex' },
    secret: 'Jefe',
    headers: { 'x-signature': '5BDCC146BF60754E6A042426089575C75A003F089D2739839DEC58B964EC3843' },
    body: 'what do ya want for nothing?',
  },
  {
    from: 'test case 2 of RFC 2202, with SHA-1 and a prefix',
    verify: { scheme: 'hmac', header: 'X-Signature', prefix: 'sha1=', encoding: 'hex', algorithm: 'sha1' },
    secret: 'Jefe',
    headers: { 'x-signature': 'sha1=effcdf6ae5eb2fa2d27416d5f184df9c259a7c79' },
    body: 'what do ya want for nothing?',
  },
])('a delivery signed by $from', ({ verify, secret, headers, body, atSeconds }) => {
  const sent = { headers, body };
  const otherSecret = 'whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA';

  test('is accepted, also while its secret is replaced', () => {
    for (const secrets of [secret, `${otherSecret}\n${secret} \n`, `${secret}\r\n${otherSecret}`]) {
      expect(signerOf(verify, secrets, sent, atSeconds)).toBe(secret);
    }
  });

  test('is rejected with another secret, another body, or a missing header', () => {
    expect(isGenuine(verify, otherSecret, sent, atSeconds)).toBe(false);
    for (const other of [`${body} `, ''])
      expect(isGenuine(verify, secret, { headers, body: other }, atSeconds)).toBe(false);
    for (const name of Object.keys(headers)) {
      for (const value of ['', 'x', 'v1,', 'v0=', 't=,v1=', 'sha256=']) {
        const changed = { body, headers: { ...headers, [name]: value } };
        expect(isGenuine(verify, secret, changed, atSeconds), `${name}: ${value}`).toBe(false);
      }
    }
  });

  // Only some schemes sign a time.
  if (atSeconds === undefined) return;
  test('is rejected if it is 5 minutes old, or from the future', () => {
    const ages = [299, -299, 302, -302].filter((age) => isGenuine(verify, secret, sent, atSeconds + age));
    expect(ages).toEqual([299, -299]);
  });
});

test('a source can accept older ones', () => {
  const { headers, body, secret, atSeconds = 0 } = STRIPE;
  const rule = { scheme: 'hmac', header: 'stripe-signature', prefix: 'v1=', signs: '{t}.{body}', encoding: 'hex' };
  const isAccepted = (tolerance?: string) =>
    isGenuine({ ...rule, tolerance }, secret, { headers, body }, atSeconds + 3_600);
  expect([isAccepted(), isAccepted('2h')]).toEqual([false, true]);
});

test('Stripe signs with both secrets while one is replaced, and with schemes that are ignored', () => {
  const { verify, secret, body, atSeconds } = STRIPE;
  const [time = '', signature = ''] = STRIPE.headers['stripe-signature']?.split(',') ?? [];
  const check = (header: string) =>
    isGenuine(verify, secret, { headers: { 'stripe-signature': header }, body }, atSeconds);
  expect(check(`${time},v1=${'0'.repeat(64)},${signature},v0=00`)).toBe(true);
  expect(check(`${time},${signature.replace('v1', 'v0')}`)).toBe(false);
});

test('Ed25519, as Discord signs (https://docs.discord.com/developers/events/webhook-events)', () => {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const key = publicKey.export({ type: 'spki', format: 'der' });
  const raw = key.subarray(-32).toString('hex');
  const signature = sign(null, Buffer.from('17{}'), privateKey).toString('hex');
  const headers = { 'x-signature-ed25519': signature, 'x-signature-timestamp': '17' };
  const signs = '{header:x-signature-timestamp}{body}';
  const verify = { scheme: 'public-key', header: 'x-signature-ed25519', signs, encoding: 'hex' };
  expect(isGenuine(verify, raw, { headers, body: '{}' })).toBe(true);
  expect(isGenuine(verify, raw, { headers, body: '{ }' })).toBe(false);
  const other = generateKeyPairSync('ec', { namedCurve: 'prime256v1' }).publicKey.export({
    type: 'spki',
    format: 'der',
  });
  expect(isGenuine(verify, `${other.toString('base64')}\n${raw}`, { headers, body: '{}' })).toBe(true);
  expect(() => isGenuine(verify, 'no key', {})).toThrow('must contain public keys');
});

test('a secret in base64 or hex, and a plain hash over secret and body', () => {
  const body = '{"a":1}';
  const check = (more: object, secret: string, signature: string) =>
    isGenuine({ scheme: 'hmac', header: 'x-signature', encoding: 'hex', ...more }, secret, {
      headers: { 'x-signature': signature },
      body,
    });
  const hmac = createHmac('sha256', Buffer.from('00ff', 'hex')).update(body).digest('hex');
  expect(check({ secretEncoding: 'hex' }, '00ff', hmac)).toBe(true);
  expect(check({ secretEncoding: 'base64' }, 'AP8=', hmac)).toBe(true);
  expect(check({}, '00ff', hmac)).toBe(false);
  // Anybody could sign with the empty key that is left of a secret in another encoding.
  expect(check({ secretEncoding: 'hex' }, 'no hex', createHmac('sha256', '').update(body).digest('hex'))).toBe(false);
  // https://developers.hubspot.com/docs/faq/v1-request-validation
  const hash = createHash('sha256').update(`key${body}`).digest('hex');
  expect(check({ signs: '{secret}{body}' }, 'key', hash)).toBe(true);
  expect(check({ signs: '{secret}{body}' }, 'kex', hash)).toBe(false);
});

test('a signature in the query, also if its + is not encoded', () => {
  // printf 'event 2' | openssl dgst -sha256 -hmac secret -binary | base64
  const signatures = ['sWc%2BSP5LA', 'sWc+SP5LA', 'sWcSP5LA'].map(
    (part) => `kdj6pgW/yJefhtPY8mWt6HJF${part}C33RSSDbfM=`,
  );
  const verify = { scheme: 'hmac', in: 'query:sig', encoding: 'base64' };
  const check = (signature: string) => isGenuine(verify, 'secret', { query: `sig=${signature}`, body: 'event 2' });
  expect(signatures.map(check)).toEqual([true, true, false]);
});

const inQuery = (token: string, query: string) => isGenuine({ scheme: 'token', in: 'query:token' }, token, { query });

const inHeader = (headers: Record<string, string>) =>
  isGenuine({ scheme: 'token', in: 'header:Authorization' }, 'abc', { headers });

const graph = (body: unknown) =>
  isGenuine({ scheme: 'microsoft-graph' }, 'one\ntwo\nthree', { body: JSON.stringify(body) });

const notifications = (...states: string[]) => ({ value: states.map((clientState) => ({ clientState })) });

describe('without a signature', () => {
  test.each([
    ['Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==', true],
    ['basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==', true],
    ['Basic QWxhZGRpbjpvcGVu', false],
    ['Bearer QWxhZGRpbjpvcGVuIHNlc2FtZQ==', false],
  ])('a user and password (RFC 7617, section 2): %s', (authorization, isRight) => {
    expect(isGenuine({ scheme: 'basic' }, 'Aladdin:open sesame', { headers: { authorization } })).toBe(isRight);
  });

  test('a token in the query or in a header, with or without Bearer', () => {
    expect(['a=1&token=t%C3%B6k+en', 'token=t', ''].map((query) => inQuery('tök en', query))).toEqual([
      true,
      false,
      false,
    ]);
    const spellings = ['token=ab+c/d=', 'token=ab%2Bc%2Fd%3D', 'token=abc/d='];
    expect(spellings.map((query) => inQuery('ab+c/d=', query))).toEqual([true, true, false]);
    const given = [{ authorization: 'Bearer abc' }, { authorization: 'abc' }, { authorization: 'abcd' }, {}];
    expect(given.map(inHeader)).toEqual([true, true, false, false]);
  });

  test('the client state of Microsoft Graph, in each notification', () => {
    expect(graph(notifications('three', 'one'))).toBe(true);
    expect(graph(notifications('three', 'four'))).toBe(false);
    for (const body of [{ value: [] }, { value: [null] }, {}, null, 'one', { value: 'one' }])
      expect(graph(body)).toBe(false);
  });

  test('the client state of one of a thousand subscriptions', () => {
    const secrets = Array.from({ length: 1_000 }, (_, i) => `state-${i}`).join('\n');
    const check = (state: string) =>
      isGenuine({ scheme: 'microsoft-graph' }, secrets, { body: JSON.stringify(notifications(state)) });
    expect([check('state-999'), check('removed')]).toEqual([true, false]);
  });

  test('nothing with "none"; without "verify" an API key is required', () => {
    expect(sourceWith({ verify: { scheme: 'none' } }).asksFor).toBe('nothing');
    expect(sourceWith({}).asksFor).toBe('api-key');
  });
});

test('the request with which Microsoft Graph checks a new address gets its response', () => {
  const source = sourceWith({ headers: ['request-id'], verify: { scheme: 'microsoft-graph', secretFile: 'secret' } });
  const answer = (query: string) =>
    answerToCheck(source, webhook({ query, headers: { 'request-id': 'r1' } }), null)?.body;
  expect(answer('validationToken=Validation%3A+Testing+client')).toBe('Validation: Testing client');
  expect(answer('validationtoken=SharePoint')).toBe('SharePoint');
  expect(answer('')).toBeUndefined();
});

test('a signature of the configured address does not cover an event or a hash in another query', () => {
  const url = 'https://hooks.example/twilio';
  const headers = { 'x-twilio-signature': createHmac('sha1', 'secret').update(url).digest('base64') };
  const isAccepted = (sent: Sent): boolean => isGenuine({ scheme: 'twilio', url }, 'secret', { headers, ...sent });
  expect(isAccepted({})).toBe(true);
  expect(isAccepted({ method: 'GET', query: 'MessageSid=SM1' })).toBe(false);
  expect(isAccepted({ body: '{}', query: `bodySHA256=${createHash('sha256').update('{}').digest('hex')}` })).toBe(
    false,
  );
});

test.each([
  ['RSA', generateKeyPairSync('rsa', { modulusLength: 2_048 }), 'der'],
  ['ECDSA', generateKeyPairSync('ec', { namedCurve: 'prime256v1' }), 'der'],
  ['ECDSA', generateKeyPairSync('ec', { namedCurve: 'prime256v1' }), 'ieee-p1363'],
] as const)('%s signs with the algorithm of the source, and its key can be PEM (%#)', (_name, keys, dsaEncoding) => {
  const signature = sign('sha512', Buffer.from('{}'), { key: keys.privateKey, dsaEncoding }).toString('base64');
  const pem = `${keys.publicKey.export({ type: 'spki', format: 'pem' }).toString()}\n`;
  const verify = { scheme: 'public-key', header: 'x-signature', encoding: 'base64' };
  const sent = { headers: { 'x-signature': signature }, body: '{}' };
  expect(['sha512', 'sha256'].map((algorithm) => isGenuine({ ...verify, algorithm }, pem, sent))).toEqual([
    true,
    false,
  ]);
});

test('an empty file has no public key', () => {
  expect(() => isGenuine({ scheme: 'public-key', header: 'x-signature', encoding: 'hex' }, '', {})).toThrow(
    'public keys',
  );
});

test('an unproven request cannot make the service try hundreds of signatures', () => {
  const right = createHmac('sha256', 'secret').update('{}').digest('hex');
  const after = (others: number) =>
    isGenuine({ scheme: 'hmac', header: 'x-signature', encoding: 'hex' }, 'secret', {
      headers: { 'x-signature': '00,'.repeat(others) + right },
      body: '{}',
    });
  expect([after(2), after(200)]).toEqual([true, false]);
});

const inJson = (count: number) => (sig: string) =>
  JSON.stringify({ id: '7', sig, more: Array.from({ length: count }, () => 0) });
const inForm = (count: number) => (sig: string) => `id=7&sig=${sig}${'&more=0'.repeat(count)}`;

test.each([
  ['JSON', inJson(65_532), inJson(65_533)],
  ['a form', inForm(998), inForm(999)],
])('a signature inside %s is only looked for up to a size', (_name, small, large) => {
  const verify = { scheme: 'hmac', in: 'body:/sig', signs: '{body:/id}', encoding: 'hex' };
  const sig = createHmac('sha256', 'secret').update('7').digest('hex');
  expect([small, large].map((bodyWith) => isGenuine(verify, 'secret', { body: bodyWith(sig) }))).toEqual([true, false]);
});

const OWN = { scheme: 'hmac', header: 'x-signature', encoding: 'hex' };
const hmacOf = (text: string, key = 'secret') => createHmac('sha256', key).update(text).digest('hex');
/** Whether a source with these fields accepts the signature of this text. */
const accepts = (more: object, text: string, sent: Sent, atSeconds = 0) =>
  isGenuine(
    { ...OWN, ...more },
    'secret',
    { ...sent, headers: { ...sent.headers, 'x-signature': hmacOf(text) } },
    atSeconds,
  );

test.each([
  ['x-ts', false],
  ['x_time', false],
  ['X-Timestamp', false],
  ['x-request', true],
  ['x-time-zone', true],
])('a signed header %s can be an hour old: %s', (name, isAccepted) => {
  const sent = { headers: { [name.toLowerCase()]: '1000' }, body: '{}' };
  const verdicts = [1_000, 4_600].map((now) => accepts({ signs: `{header:${name}}{body}` }, '1000{}', sent, now));
  expect(verdicts).toEqual([true, isAccepted]);
});

test.each([
  ['1000', true],
  ['1', false],
  ['soon', false],
])('each of two signed times must be recent: %s', (time, isAccepted) => {
  const sent = { query: `t=1000&ts=${time}` };
  expect(accepts({ signs: '{query:t}.{query:ts}' }, `1000.${time}`, sent, 1_000)).toBe(isAccepted);
});

test.each<[string, object, string, Sent, boolean]>([
  ['a missing header is not empty', { signs: '{header:x-id}{body}' }, '{}', { body: '{}' }, false],
  ['the method is that of the request', { signs: '{method}{body}' }, 'PUT{}', { method: 'PUT', body: '{}' }, true],
  [
    'an address without TLS can have its port',
    { signs: '{url}', url: 'http://a.example/b' },
    'http://a.example:80/b',
    {},
    true,
  ],
  ['a repeated field is the last one', { signs: '{body:/id}' }, '2', { body: 'id=1&id=2' }, true],
  ['a form keeps the order of its values', { signs: '{form}' }, 'a2a1a1b0', { body: 'b=0&a=2&a=1&a=1' }, true],
  ['JSON has no fields, if the body is signed too', { signs: '{form}{body}' }, '{}', { body: '{}' }, true],
  ['JSON has no fields, if its checksum is signed', { signs: '{form}{crc32}' }, '2745614147', { body: '{}' }, true],
  [
    'the escapes of the address stay',
    { signs: '{url}', url: 'https://hooks.example/a' },
    'https://hooks.example/a?by=a%40b',
    { query: 'by=a%40b' },
    true,
  ],
  [
    'the address is that of the file, with its query',
    { signs: '{url}{body}', url: 'https://hooks.example/a?shop=1' },
    'https://hooks.example/a?shop=1{}',
    { query: 'added=1', body: '{}' },
    true,
  ],
  [
    'the query can be escaped anew',
    { signs: '{url}', url: 'https://hooks.example/a?shop=1' },
    'https://hooks.example/a?to=a%20b',
    { query: 'to=a+b' },
    true,
  ],
])('in what is signed, %s', (_name, more, text, sent, isAccepted) => {
  expect(accepts(more, text, sent)).toBe(isAccepted);
});

test('nothing is signed with a secret that is empty as base64', () => {
  const sent = { headers: { 'x-signature': hmacOf('{}', '') }, body: '{}' };
  expect(isGenuine({ ...OWN, secretEncoding: 'base64' }, '!!!', sent)).toBe(false);
});

test('a signature of Standard Webhooks does not cover an added svix-id, which would be the key', () => {
  const { verify, secret, body, atSeconds } = STANDARD;
  const signed = {
    'webhook-id': REFERENCE.id,
    'webhook-timestamp': `${atSeconds}`,
    'webhook-signature': REFERENCE.signature,
  };
  expect(isGenuine(verify, secret, { body, headers: { ...signed, 'svix-id': 'other' } }, atSeconds)).toBe(false);
});

test('the outdated signature of Square is not enough alone', () => {
  const url = 'https://hooks.example/square';
  const headers = { 'x-square-signature': createHmac('sha1', 'secret').update(`${url}{}`).digest('base64') };
  expect(isGenuine({ scheme: 'square', url }, 'secret', { headers, body: '{}' })).toBe(false);
});

test('a webhook can have 100 payments; more are not checked, because each has its own signature', () => {
  const hmacSignature = createHmac('sha256', Buffer.from('00ff', 'hex')).update('7:::::::').digest('base64');
  const payment = { NotificationRequestItem: { pspReference: '7', additionalData: { hmacSignature } } };
  const bodies = [100, 101].map((length) =>
    JSON.stringify({ notificationItems: Array.from({ length }, () => payment) }),
  );
  expect(bodies.map((body) => isGenuine({ scheme: 'adyen' }, '00ff', { body }))).toEqual([true, false]);
});

test('while a sender replaces its key, the file can have both as PEM', () => {
  const pairs = [generateKeyPairSync('ed25519'), generateKeyPairSync('ed25519')];
  const pem = pairs.map(({ publicKey }) => publicKey.export({ type: 'spki', format: 'pem' }).toString()).join('');
  for (const { privateKey } of pairs) {
    const headers = { 'x-signature': sign(null, Buffer.from('{}'), privateKey).toString('hex') };
    expect(isGenuine({ ...OWN, scheme: 'public-key' }, pem, { headers, body: '{}' })).toBe(true);
  }
});

test('a public key can be one line of base64, as SendGrid shows it', () => {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const line = publicKey.export({ type: 'spki', format: 'der' }).toString('base64');
  const headers = { 'x-signature': sign('sha256', Buffer.from('{}'), privateKey).toString('hex') };
  expect(isGenuine({ ...OWN, scheme: 'public-key' }, line, { headers, body: '{}' })).toBe(true);
});

test('a signed payment does not cover another one beside it', () => {
  const hmacSignature = createHmac('sha256', Buffer.from('00ff', 'hex')).update('7:::::::').digest('base64');
  const isAccepted = (...references: string[]) => {
    const notificationItems = references.map((pspReference) => ({
      NotificationRequestItem: { pspReference, additionalData: { hmacSignature } },
    }));
    return isGenuine({ scheme: 'adyen' }, '00ff', { body: JSON.stringify({ notificationItems }) });
  };
  expect([isAccepted('7'), isAccepted('7', '8'), isAccepted('8', '7')]).toEqual([true, false, false]);
});

test('Standard Webhooks separates the signatures of two secrets by a space', () => {
  const { verify, secret, body, atSeconds } = STANDARD;
  const headers = {
    'webhook-id': REFERENCE.id,
    'webhook-timestamp': `${atSeconds}`,
    'webhook-signature': `v1,AAAA ${REFERENCE.signature}`,
  };
  expect(isGenuine(verify, secret, { body, headers }, atSeconds)).toBe(true);
});

describe('Twilio', () => {
  const url = 'https://hooks.example/twilio';
  const isAccepted = (signed: string, sent: Sent): boolean => {
    const headers = {
      'x-twilio-signature': createHmac('sha1', 'secret')
        .update(url + signed)
        .digest('base64'),
    };
    return isGenuine({ scheme: 'twilio', url }, 'secret', { headers, ...sent });
  };

  test('sorts a form by names and values, and signs a repeated field once', () => {
    expect(isAccepted('a2a3b3c1', { body: 'b=3&a=3&c=1&a=2&a=3' })).toBe(true);
  });

  test('signs JSON by its hash in the address, which covers no other body', () => {
    const query = `bodySHA256=${createHash('sha256').update('{"a":1}').digest('hex')}`;
    expect(['{"a":1}', '{"a":2}'].map((body) => isAccepted(`?${query}`, { query, body }))).toEqual([true, false]);
  });

  test('can send a form through a proxy that adds a query', () => {
    expect(isAccepted('a1', { query: 'via=proxy', body: 'a=1' })).toBe(true);
  });
});

function verdictOf(verify: object, secret: string, sent: Sent, nowMs = 0) {
  const { signer } = sourceWith({ verify: { secretFile: 'secret', ...verify } }, secret);
  return proofOf(signer as Verifier, webhook(sent), nowMs);
}

test('only a right signature is called stale, from the first millisecond after five minutes', () => {
  const { verify, secret, headers, body, atSeconds = 0 } = STRIPE;
  const after = (ms: number, text = body) => verdictOf(verify, secret, { headers, body: text }, atSeconds * 1_000 + ms);
  expect([after(300_000), after(300_001), after(300_001, '{}')]).toMatchObject([{ secret: 0 }, 'stale', 'wrong']);
});

// Items store these names. If one changed, those items could not be signed again.
test.each<[string, object, Sent]>([
  ['hmac header:x-signature sha256', OWN, { headers: { 'x-signature': hmacOf('{}') }, body: '{}' }],
  [
    'hmac body:/proof/sig sha256',
    { scheme: 'hmac', in: 'body:/proof/sig', signs: '{method}', encoding: 'hex' },
    { body: JSON.stringify({ proof: { sig: hmacOf('POST') } }) },
  ],
  ['token query:t', { scheme: 'token', in: 'query:t' }, { query: 't=secret' }],
  ['basic header:authorization', { scheme: 'basic' }, { headers: { authorization: `Basic ${btoa('secret')}` } }],
  [
    'client-state body:/value/*/clientState',
    { scheme: 'microsoft-graph' },
    { body: JSON.stringify(notifications('secret')) },
  ],
])('the name of a proof stays as it is stored: %s', (way, verify, sent) => {
  expect(verdictOf(verify, 'secret', sent)).toEqual({ way, secret: 0 });
});
