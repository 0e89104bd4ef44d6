import { expect, test } from 'vitest';
import { reasonOf } from '../../../src/push/failure-reasons.ts';
import { measuredOf, resultOf } from '../../../src/push/result.ts';

test.each([
  ['text/plain; charset=iso-8859-1', 'latin1'],
  ['text/plain; charset=unknown', 'utf8'],
  [undefined, 'utf8'],
] as const)('an answer of the type %s is read as %s', (type, encoding) => {
  const answer = { status: 422, retryAfter: undefined, body: Buffer.from('Ungültige Straße', encoding), type };
  expect(measuredOf(answer, resultOf(answer, []), 1, []).answer).toBe('Ungültige Straße');
});

test('a credential is withheld each time that an answer quotes it', () => {
  const answer = { status: 401, retryAfter: undefined, body: Buffer.from('our-token is wrong; X-Token: our-token') };
  expect(measuredOf(answer, resultOf(answer, []), 1, ['our-token']).answer).toBe(
    '(withheld) is wrong; X-Token: (withheld)',
  );
});

const answered = (status: number, text = '') => ({ status, retryAfter: undefined, body: Buffer.from(text) });

test.each([
  ['delivered', [200, 202, 299]],
  ['rejected', [400, 406, 409, 412, 413, 414, 415, 422, 431]],
  ['failed', [199, 300, 401, 403, 404, 405, 408, 500, 501]],
  ['unavailable', [502, 503, 521, 522, 523, 525, 526, 530]],
  ['unanswered', [504, 520, 524]],
])('an item is %s with the statuses %j', (kind, statuses) => {
  expect(statuses.map((status) => resultOf(answered(status), []).kind)).toEqual(statuses.map(() => kind));
});

test.each([
  ['has no control characters', 500, 'a\u001b[2J\0\tb\r\n', 'a\uFFFD[2J\uFFFD\tb\r\n'],
  ['is short for a success', 200, 'x'.repeat(900), 'x'.repeat(201)],
  ['is longer for a failure', 500, 'x'.repeat(2_000), 'x'.repeat(1_001)],
  ['has no beginning of a credential at its end', 200, `${'x'.repeat(195)}our-token`, `${'x'.repeat(195)}(withh`],
])('what is kept of an answer %s', (_name, status, text, kept) => {
  const answer = answered(status, text);
  expect(measuredOf(answer, resultOf(answer, []), 1.6, ['our-token'])).toEqual({ durationMs: 2, status, answer: kept });
});

test.each([
  ['ECONNREFUSED', false, /refuses connections$/, false],
  ['EAI_AGAIN', false, /cannot be resolved$/, false],
  ['ENETUNREACH', false, /no route/, false],
  ['CERT_HAS_EXPIRED', false, /has expired$/, false],
  ['ETIMEDOUT', false, /^no connection to the endpoint \(ETIMEDOUT\)$/, false],
  ['ECONNRESET', false, /closed the connection at once$/, false],
  ['ERR_SSL_TLSV1_ALERT_UNKNOWN_CA', true, /rejects our client certificate$/, false],
  ['ETIMEDOUT', true, /broke \(ETIMEDOUT\)$/, true],
])(
  'the error %s (connected: %s) has the reason %s, and can be due to the item: %s',
  (code, isConnected, reason, wasReached) => {
    const error = Object.assign(new Error('at receiver.test'), { code });
    expect(reasonOf(error, { isConnected, mayRejectUs: false })).toEqual({
      reason: expect.stringMatching(reason) as string,
      wasReached,
    });
  },
);

test.each([
  [301, '/hooks/', '', 'Location: /hooks/'],
  [
    302,
    'https://a:password@app.example/?key=our-token',
    'Found',
    'Location: https://app.example/?key=(withheld)\nFound',
  ],
  [201, '/orders/1', '', ''],
])('the answer %i with the Location %s and the body %j reads %j', (status, location, body, text) => {
  const answer = { ...answered(status, body), location };
  expect(measuredOf(answer, resultOf(answer, []), 1, ['our-token']).answer).toBe(text);
});
