// Reads a large webhook in steps, so that it does not block the event loop.
import { Body } from '../../model/body/body.ts';
import { STEP_BYTES } from '../../model/body/charsets.ts';
import { aloneInSlices, type Steps } from '../../lib/slices.ts';
import { pathsOfWholeKey, prepareKey } from '../sources/dedup-key.ts';
import { readsFieldsEarly } from '../sources/echo.ts';
import type { Element } from '../sources/elements.ts';
import { readTree, readsTree } from '../sources/signing/signed-text.ts';
import type { Source } from '../sources/source.ts';

export const isLarge = (unpacked: Buffer): boolean => unpacked.length > STEP_BYTES;

/** Decodes a large body, and reads what is needed to verify it. */
export function* readLarge(unpacked: Buffer, type: string, source: Source): Steps<Body> {
  yield;
  const body = yield* Body.decode(unpacked, type);
  yield* readEarly(body, source);
  return body;
}

export const readsTreeEarly = (source: Source): boolean =>
  readsFieldsEarly(source) || source.signer?.ways.some(readsTree) === true;

export function* readEarly(body: Body, source: Source): Steps<void> {
  if (readsTreeEarly(source)) yield* readTree(body, readsFieldsEarly(source));
}

/** Makes the deduplication keys that need the canonical form of a large event. That takes many times its memory. */
export async function prepareKeys(source: Source, body: Body, elements: readonly Element[]): Promise<void> {
  const paths = pathsOfWholeKey(source.key, source.ignored);
  if (paths === null) return;
  const large = elements.filter(({ bytes }) => isLarge(bytes)).map(({ bytes }) => Body.ofText(bytes, ''));
  for (const event of elements.length === 0 ? [body] : large) await aloneInSlices(prepareKey(event, paths));
}
