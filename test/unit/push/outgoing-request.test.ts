// Which parts of a receiver's address are withheld from its answers.
import { expect, test } from 'vitest';
import { credentialsIn } from '../../../src/push/outgoing-request.ts';

test('a token in the path or the query is a credential, also as it is written, and a word of the path is none', () => {
  const url = new URL('https://hooks.example/services/T0123456789abcdefghijklm?code=a%2Fsecret%3D&v=2');
  expect(credentialsIn({ url, keys: [], headers: {}, signerOf: () => null }, [])).toEqual([
    'T0123456789abcdefghijklm',
    'a%2Fsecret%3D',
    'a/secret=',
  ]);
});
