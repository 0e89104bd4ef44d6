// The query of a webhook as it is compared: what the sender says about the event, in any order and spelling.
import { isSignature, timesOf } from './signing/auth-scheme.ts';
import type { Verifier } from './signing/verify.ts';
import { filteredQuery } from './webhook.ts';

/** Empty if it says nothing. Values of the same name keep their order, which can have a meaning. */
export function comparedQueryOf(query: string, signer: Verifier | null): string {
  if (query === '') return '';
  const fields = filteredQuery(query, (name, value) => !isProof(name, value, signer))
    .split('&')
    .filter((field) => field !== '')
    .map((field) => field.split(/=(.*)/s, 2).map(unescaped))
    .toSorted(([a = ''], [b = '']) => Number(a > b) - Number(a < b));
  return fields.length === 0 ? '' : JSON.stringify(fields);
}

/** A shorter secret could be a part of any value. */
export const MIN_SEARCHED_LENGTH = 8;

/** Whether the parameter only proves who sends. A retry can have another token, signature, time or nonce. */
export function isProof(name: string, value: string, signer: Verifier | null): boolean {
  const isHere = (at: { readonly place: string; readonly name?: string }): boolean =>
    at.place === 'query' && at.name === name;
  const isOfWay = signer?.ways.some((way) =>
    isSignature(way)
      ? [way.in, ...timesOf(way)].some(isHere) || (/nonce/i.test(name) && way.signs.some(isHere))
      : way.kind === 'token' && isHere(way.in),
  );
  const hasSecret = signer?.secrets.some((secret) => secret.length >= MIN_SEARCHED_LENGTH && value.includes(secret));
  return isOfWay === true || hasSecret === true;
}

/** One character for each byte. Decoding it as UTF-8 would make different values of other charsets equal. */
const unescaped = (text: string): string =>
  Buffer.from(text.replaceAll('+', ' '))
    .toString('latin1')
    .replaceAll(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCodePoint(Number.parseInt(hex, 16)));
