// The id under which an item is pushed, and which parts of an endpoint's address are withheld from its answers.
import { expect, test } from 'vitest';
import { credentialsIn, requestFor } from '../../../src/features/push-request/outgoing-request.ts';

test('a token in the path or the query is a credential, also as it is written, and a word of the path is none', () => {
  const url = new URL('https://hooks.example/services/T0123456789abcdefghijklm?code=a%2Fsecret%3D&v=2');
  expect(credentialsIn({ url, keys: [], headers: {}, signerOf: () => null }, [])).toEqual([
    'T0123456789abcdefghijklm',
    'a%2Fsecret%3D',
    'a/secret=',
  ]);
});

test('the token of a header is a credential also without the name of its scheme', () => {
  const headers = { authorization: 'Bearer a-long-token' };
  const destination = { url: new URL('https://hooks.example/'), keys: [], headers, signerOf: () => null };
  expect(credentialsIn(destination, [])).toEqual(['Bearer a-long-token', 'a-long-token']);
});

test('a short value is a credential if its parameter or header is named like one', () => {
  const url = new URL('https://hooks.example/?key=k3y4u2&format=json');
  const headers = { authorization: 'Bearer t0k3n', 'x-mode': 'live' };
  expect(credentialsIn({ url, keys: [], headers, signerOf: () => null }, [])).toEqual([
    'Bearer t0k3n',
    'k3y4u2',
    't0k3n',
  ]);
});

test('a credential has at least 8 characters, and a plain word of the path is none by itself', () => {
  const url = new URL('https://hooks.example/services/T0123456/comments');
  const destination = { url, keys: [], headers: {}, signerOf: () => null };
  expect(credentialsIn(destination, ['1234567', '12345678'])).toEqual(['T0123456/comments', '12345678', 'T0123456']);
});

test.each([
  ['?code=1', '', '?code=1'],
  ['?code=1', 'a=%2F', '?code=1&a=%2F'],
  ['', 'a=%2F', '?a=%2F'],
])(
  'an endpoint with the query %j gets an original with the query %j as %j, and an item with its own',
  (own, query, both) => {
    const address = 'https://hooks.example:8443/in';
    const destination = { url: new URL(address + own), keys: [], headers: {}, signerOf: () => null };
    const item = { id: '7-0-0', source: 'shop', json: Buffer.from('{}') };
    const original = { method: 'POST', query, headers: {}, ways: [], bodyBase64: '' };
    expect(requestFor({ ...item, original }, destination, 0).url.href).toBe(address + both);
    expect(requestFor(item, destination, 0).url.href).toBe(address + own);
  },
);

test.each([
  ['/in', true, '/orders/K%C3%BCche', '/in/orders/K%C3%BCche?a=1'],
  ['/in/?code=1', true, '/paid', '/in/paid?code=1&a=1'],
  ['/', true, '/\\other.example#', '//other.example%23?a=1'],
  ['/in', true, undefined, '/in?a=1'],
  ['/in', false, '/paid', '/in?a=1'],
])('an endpoint at %s with appendPath %s gets the path %s at %s', (own, appendPath, path, expected) => {
  const url = new URL(`https://hooks.example${own}`);
  const original = {
    method: 'POST',
    ...(path !== undefined && { path }),
    query: 'a=1',
    headers: {},
    ways: [],
    bodyBase64: '',
  };
  const item = { id: '7-0-0', source: 'shop', json: Buffer.from('{}'), original };
  const request = requestFor(item, { url, appendPath, keys: [], headers: {}, signerOf: () => null }, 0);
  expect(request.url.href).toBe(`https://hooks.example${expected}`);
});

test('the headers of an endpoint replace those of the sender', () => {
  const headers = { 'x-tenant': 'of the sender', 'x-topic': 'paid' };
  const original = { method: 'POST', query: '', headers, ways: [], bodyBase64: '' };
  const url = new URL('https://hooks.example/');
  const destination = { url, keys: [], headers: { 'x-tenant': 'ours' }, signerOf: () => null };
  const request = requestFor({ id: '7-0-0', source: 'shop', json: Buffer.alloc(0), original }, destination, 0);
  expect(request.headers).toMatchObject({ 'x-tenant': 'ours', 'x-topic': 'paid' });
});

test('an item goes as JSON, and an original that nobody signs lacks no signature', () => {
  const destination = { url: new URL('https://hooks.example/'), keys: [], headers: {}, signerOf: () => null };
  const item = { id: '7-0-0', source: 'shop', json: Buffer.from('{}') };
  expect(requestFor(item, destination, 0)).toMatchObject({
    method: 'POST',
    headers: { 'content-type': 'application/json' },
  });
  const original = { method: 'POST', query: '', headers: {}, ways: [], bodyBase64: '' };
  expect(requestFor({ ...item, original }, destination, 0).unsigned).toBeNull();
  const proven = { ...original, proof: { way: 'basic header:authorization' } };
  expect(requestFor({ ...item, original: proven }, destination, 0).unsigned).toBe('its source has no secret');
});
