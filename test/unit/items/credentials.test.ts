// The names of headers and parameters whose values are never stored.
import { expect, test } from 'vitest';
import { isCredentialName, isCredentialParameter } from '../../../src/model/credentials.ts';

test.each(['clientSecret', 'client_secret', 'refreshToken', 'X-Functions-Key'])('%s is a credential', (name) => {
  expect(isCredentialName(name)).toBe(true);
});

test.each(['Idempotency-Key', 'eventKey', 'author'])('%s is none', (name) => {
  expect(isCredentialName(name)).toBe(false);
});

test.each([
  'token tokens secret password passwd passphrase pwd pass auth authorization authentication',
  'credential credentials jwt assertion cookie apikey authkey accesskey apitoken authtoken accesstoken',
])('a name with one of these words is a credential: %s', (words) => {
  const names = words.split(' ').flatMap((word) => [word, `X-Shop-${word.toUpperCase()}-2`, `user[${word}]`]);
  expect(names.filter((name) => !isCredentialName(name))).toEqual([]);
});

test('a key is a credential if it stands alone, or after a word that says so', () => {
  const words = 'api access private functions subscription sas app application client license shared webhook';
  const names = ['key', 'X-Key', ...words.split(' ').flatMap((word) => [`${word}_key`, `X-Shop-${word}-Key-2`])];
  expect(names.filter((name) => !isCredentialName(name))).toEqual([]);
});

test.each(['key-id', 'bypass', 'passenger', 'whatsapp-key'])('%s only looks like one', (name) => {
  expect(isCredentialName(name)).toBe(false);
});

test.each([
  'secretkey clientsecret X-SecretKey appsecret refreshtoken idtoken hapikey apikey2 XApiKey userpassword',
  'privatekey signing_key master-key X-Amzn-Oidc-Data Verif-Hash JSESSIONID passcode',
])('so are words that are written together, and the names of some products: %s', (names) => {
  expect(names.split(' ').filter((name) => !isCredentialName(name))).toEqual([]);
});

test('code and sig are credentials in a query, unless they are as short as a status', () => {
  expect(['code', 'Code', 'sig'].map((name) => isCredentialParameter(name, 'k3Jx9Qp2'))).toEqual([true, true, true]);
  expect([isCredentialParameter('code', '404'), isCredentialName('sig')]).toEqual([false, false]);
});

test.each([
  'country_code zipcode errorCode barcode design signal signature msg_signature secretary tokenized monkey signing-key-id',
  'paypal-transmission-sig x-hub-signature-256 x-signature-ed25519 x-content-hash session_id',
])('data and signatures are none: %s', (names) => {
  expect(names.split(' ').filter((name) => isCredentialParameter(name, 'k3Jx9Qp2'))).toEqual([]);
});

test.each([
  'PAYPAL-AUTH-ALGO PAYPAL-AUTH-VERSION I-Twilio-Idempotency-Token X-Auth-Timestamp X-Auth-Signature-256 X-Api-Key-Id',
  'token_type authResult auth_amount passTypeIdentifier nextPageToken token_expires_at Authentication-Results',
])('a name that only says something about a credential is none: %s', (names) => {
  expect(names.split(' ').filter(isCredentialName)).toEqual([]);
});

test.each(['id_token signature_secret type_token secret_id auth_code password_hash token_v2 page_token_secret'])(
  'these stay credentials: %s',
  (names) => {
    expect(names.split(' ').filter((name) => !isCredentialName(name))).toEqual([]);
  },
);

test.each([
  ['timestamp=1797534000&sig=k3Jx9Qp2', false],
  ['sig=k3Jx9Qp2&nonce=7', false],
  ['sp=run&sv=1.0&sig=k3Jx9Qp2&t=1', true],
  ['format=1&sig=k3Jx9Qp2', true],
])('sig in %s is a credential: %s', (query, isCredential) => {
  expect(isCredentialParameter('sig', 'k3Jx9Qp2', query)).toBe(isCredential);
});
