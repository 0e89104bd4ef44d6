// Reads what a sender has signed from a webhook, and calculates its signature.
import { isUtf8 } from 'node:buffer';
import { createHash, createHmac, hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import type { Body, Fields } from '../../../model/body/body.ts';
import { utf8From } from '../../../model/body/charsets.ts';
import { hasMoreFields, percentDecoded, readFields } from '../../../model/body/form.ts';
import type { JsonValue } from '../../../model/body/json-value.ts';
import type { FieldSelector } from '../../../model/field-selector.ts';
import { atOnce, type Steps } from '../../../lib/slices.ts';
import { headerOf, parameterOf, type Webhook } from '../webhook.ts';
import { hasSlot, type Slot } from './template.ts';
import { isSignature, keyOf, type Signature, type AuthScheme } from './auth-scheme.ts';

/** These limit the work for a body that is read before its signature is checked. */
export const MAX_UNVERIFIED_VALUES = 65_536;
export const MAX_UNVERIFIED_FIELDS = 1_000;
/** Real forms escape the bytes that are not UTF-8. Decoded, those take up to three times the work. */
export const MAX_UNVERIFIED_GROWTH_BYTES = 65_536;
export const MAX_SIGNED_ELEMENTS = 100;
/** Of the field with the signatures. In a header, it cannot be longer. */
export const MAX_SIGNATURE_FIELD_LENGTH = 32_768;

const forms = new WeakMap<Body, Body | null>();

/** Null for JSON, and over a limit. A form counts under any type, because the type is not signed. */
function asSmallForm(body: Body): Body | null {
  if (body.json?.isContainer === true || body.growthBytes > MAX_UNVERIFIED_GROWTH_BYTES) return null;
  if (!forms.has(body)) forms.set(body, hasMoreFields(body.text, MAX_UNVERIFIED_FIELDS) ? null : body.asForm());
  return forms.get(body) ?? null;
}

/** The body as it is read before its signature is checked. Null if it is over a limit. */
function readable(body: Body): Body | null {
  if (body.json?.isContainer === true) return body.json.outline.values <= MAX_UNVERIFIED_VALUES ? body : null;
  return body.kind === 'multipart' ? body : asSmallForm(body);
}

export const treeOf = (body: Body): JsonValue | null => readable(body)?.tree ?? null;

/** Afterwards, the functions here find the fields of a large body without a long stretch of work. */
export function* readTree(body: Body, needsFields: boolean): Steps<void> {
  yield* body.readJson();
  yield;
  const read = readable(body);
  yield;
  if (read !== null && needsFields) yield* read.readFields();
}

/** Whether single fields of the body are needed to check this way. */
export const readsFields = (way: AuthScheme): boolean =>
  isSignature(way)
    ? way.in.place === 'body' || way.timeAt?.place === 'body' || hasSlot(way.signs, 'body')
    : way.kind === 'client-state';

/** The same, or all fields of a form together. */
export const readsTree = (way: AuthScheme): boolean =>
  readsFields(way) || (isSignature(way) && hasSlot(way.signs, 'form'));

/** The limit because of which the signature of this body cannot be checked; otherwise null. */
export function exceededLimit(ways: readonly AuthScheme[], body: Body): string | null {
  if (!ways.some(readsTree)) return null;
  if (readable(body) === null) {
    if (body.json?.isContainer === true) return `the body must have at most ${MAX_UNVERIFIED_VALUES} JSON values`;
    return body.growthBytes > MAX_UNVERIFIED_GROWTH_BYTES
      ? `the form must grow by at most ${MAX_UNVERIFIED_GROWTH_BYTES} bytes in UTF-8; escape its other bytes`
      : `the form must have at most ${MAX_UNVERIFIED_FIELDS} fields`;
  }
  const hasTooMany = ways.some((way) => isSignature(way) && signedElements(way, body) > MAX_SIGNED_ELEMENTS);
  return hasTooMany ? `at most ${MAX_SIGNED_ELEMENTS} events can have signatures of their own` : body.exceededLimit;
}

/** The text at a field path; undefined if it is missing. */
export function textAt(webhook: Webhook, at: FieldSelector): string | undefined {
  if (at.place === 'header') return headerOf(webhook, at.name);
  if (at.place === 'query') return parameterOf(webhook, at.name);
  const body = readable(webhook.body);
  if (body?.json?.isContainer === true) return body.json.scalarAt(at.path);
  return body?.fields ? textInFields(body.fields, at.path) : undefined;
}

/** Of a field that comes several times, the last one, unless the path has a number or `*`. It needs no copy as JSON. */
function textInFields(fields: Fields, [name = '', ...rest]: readonly string[]): string | undefined {
  const values = fields.get(name) ?? [];
  const number = values.length > 1 ? rest.shift() : undefined;
  const value = number === undefined ? values.at(-1) : values.find((_, i) => number === '*' || number === String(i));
  if (typeof value !== 'object') return rest.length === 0 ? value : undefined;
  return Object.entries(value).find(([part]) => rest.length === 1 && part === rest[0])?.[1];
}

/** The field with the signatures; empty if it is missing or too long. */
export function signatureField(way: Signature, webhook: Webhook): string {
  const text = textAt(webhook, way.in) ?? '';
  return text.length > MAX_SIGNATURE_FIELD_LENGTH ? '' : text;
}

/** The list at this path of a JSON body that is not too large. */
export const listAt = (body: Body, path: readonly string[]): JsonValue | undefined =>
  body.json?.isContainer === true ? treeOf(body)?.at(path)[0] : undefined;

const signedElements = ({ each }: Signature, body: Body): number =>
  (each && listAt(body, each)?.firstElements(MAX_SIGNED_ELEMENTS + 1).length) ?? 0;

/** The signatures that this webhook must have: one, or one for each element. None if it has no elements. */
export function signaturesOf(way: Signature, { body }: Webhook): Signature[] {
  const { each } = way;
  if (each === undefined) return [way];
  const length = signedElements(way, body);
  if (length > MAX_SIGNED_ELEMENTS) return [];
  return Array.from({ length }, (_, index) => {
    const inElement = <T extends Slot>(slot: T): T =>
      slot.place === 'body' ? { ...slot, path: [...each, String(index), ...slot.path] } : slot;
    return { ...way, in: inElement(way.in), signs: way.signs.map(inElement) };
  });
}

/** Whether the webhook has a signature, password or token in this way, right or wrong. */
export function isPresent(way: AuthScheme, webhook: Webhook): boolean {
  if (way.kind === 'client-state') return true;
  if (way.kind === 'basic') return headerOf(webhook, 'authorization') !== undefined;
  const ways = isSignature(way) ? signaturesOf(way, webhook) : [way];
  return ways.some((one) => textAt(webhook, one.in) !== undefined);
}

/** What a template needs besides the webhook. */
export type Signing = {
  /** The body as it is signed, compressed or not. */
  readonly bytes: Buffer;
  readonly url: string;
  readonly secret: string;
};

export type Pieces = readonly (string | Buffer)[];

export const lengthOf = (pieces: Pieces): number => pieces.reduce((length, piece) => length + piece.length, 0);

export function concatenated(pieces: Pieces): Buffer {
  const bytes = Buffer.allocUnsafe(pieces.reduce((length, piece) => length + Buffer.byteLength(piece), 0));
  let at = 0;
  for (const piece of pieces) at += typeof piece === 'string' ? bytes.write(piece, at) : piece.copy(bytes, at);
  return bytes;
}

/** The signed text, in pieces so that the body is not copied. Null if a piece is missing. */
export const signedPieces = (way: Signature, webhook: Webhook, { bytes, url, secret }: Signing): Pieces | null =>
  piecesFor(way, webhook, bytes)?.(url, secret) ?? null;

/** The same for many URLs and secrets. All other pieces are read once. */
export function piecesFor(
  way: Signature,
  webhook: Webhook,
  bytes: Buffer,
): ((url: string, secret: string) => Pieces) | null {
  const pieces = way.signs.map((slot) => pieceAt(slot, way, webhook, bytes));
  if (pieces.includes(undefined)) return null;
  return (url, secret) =>
    way.signs.map(({ place }, index) => {
      if (place !== 'url') return place === 'secret' ? secret : (pieces[index] as string | Buffer);
      return way.decodesUrl === true ? url.replaceAll(DECODED_ESCAPES, decodeURIComponent) : url;
    });
}

function pieceAt(slot: Slot, way: Signature, webhook: Webhook, bytes: Buffer): string | Buffer | undefined {
  switch (slot.place) {
    case 'literal':
      return slot.text;
    case 'whole':
      return bytes;
    case 'header':
    case 'query':
    case 'part':
      return slotText(slot, way, webhook);
    case 'body':
      // Senders leave out the fields that an event does not have.
      return textAt(webhook, slot) ?? '';
    case 'method':
      return webhook.method;
    case 'crc32':
      return String(crc32(bytes));
    case 'form':
      return formText(way, webhook, bytes);
    case 'secret':
    case 'url':
      return '';
  }
}

/** Those of `:/?@!$'()*,;`, which HubSpot lists. */
const DECODED_ESCAPES = /%(?:3[abf]|40|2[14789acf])/gi;

/** The text at a field path, or of a part of the field with the signature. */
export function slotText(slot: Slot, way: Signature, webhook: Webhook): string | undefined {
  if (slot.place === 'header' || slot.place === 'query' || slot.place === 'body') return textAt(webhook, slot);
  if (slot.place !== 'part') return undefined;
  const parts = signatureField(way, webhook).split(/[,;\s]+/);
  return parts.find((part) => part.startsWith(`${slot.name}=`))?.slice(slot.name.length + 1);
}

const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/** All names and values in order. Undefined if the body is no form and nothing else covers it: any body would be accepted. */
function formText(way: Signature, webhook: Webhook, bytes: Buffer): string | Buffer | undefined {
  const bodyHash = way.bodyHashIn === undefined ? undefined : parameterOf(webhook, way.bodyHashIn);
  if (bodyHash !== undefined) return bodyHash === hash('sha256', bytes) ? '' : undefined;
  const text = atOnce(signedForm(way, webhook.body));
  return text ?? (hasSlot(way.signs, 'whole') || hasSlot(way.signs, 'crc32') ? '' : undefined);
}

const signedForms = new WeakMap<Body, { readonly sortsValues: boolean; readonly text: Buffer }>();

/** Null if the body is no form with few enough fields. It is remembered, because each way of a source needs it. */
export function* signedForm({ sortsValues = false }: Signature, body: Body): Steps<Buffer | null> {
  const known = signedForms.get(body);
  if (known?.sortsValues === sortsValues) return known.text;
  const form = asSmallForm(body);
  if (form === null) return null;
  const fields: { readonly name: string; readonly value: string | Buffer; text?: string }[] = [];
  yield* readFields(form.text, asUtf8, (name, value) => fields.push({ name: String(name), value }));
  // A value can have megabytes, so it becomes a string only if its name comes twice.
  const textOf = (field: (typeof fields)[number]): string => (field.text ??= String(field.value));
  const order = (a: (typeof fields)[number], b: typeof a): number =>
    compare(a.name, b.name) || (sortsValues ? compare(textOf(a), textOf(b)) : 0);
  const sorted = fields
    .toSorted(order)
    .filter((field, i, all) => !sortsValues || i === 0 || order(all[i - 1] ?? field, field) !== 0);
  const text = concatenated(sorted.flatMap(({ name, value }) => [name, value]));
  signedForms.set(body, { sortsValues, text });
  return text;
}

/** As `URLSearchParams` reads a name or value: U+FFFD stands for wrong bytes. */
function* asUtf8(written: string): Steps<Buffer> {
  const { bytes } = yield* percentDecoded(written);
  return isUtf8(bytes) ? bytes : ((yield* utf8From(bytes, 'utf-8', { ignoreBOM: true })) ?? bytes);
}

/** The signature of an `hmac` way. Null if the secret does not fit it. */
export function digestOf(way: Signature, secret: string, pieces: Pieces): Buffer | null {
  const key = keyOf(way, secret);
  if (key === null) return null;
  const digest = hasSlot(way.signs, 'secret') ? createHash(way.algorithm) : createHmac(way.algorithm, key);
  for (const piece of pieces) if (piece.length > 0) digest.update(piece);
  return digest.digest();
}
