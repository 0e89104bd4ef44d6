// Reads what a sender has signed from a webhook, and calculates its signature.
import { createHash, createHmac, hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { Body, FORM_TYPE } from '../../items/body/body.ts';
import type { JsonValue } from '../../items/body/json-value.ts';
import type { FieldSelector } from '../../items/field-selector.ts';
import { headerOf, parameterOf, type Webhook } from '../webhook.ts';
import { hasSlot, type Slot } from './template.ts';
import { isSignature, keyOf, type Signature, type AuthScheme } from './auth-scheme.ts';

/** These limit the work for a body that is read before its signature is checked. */
const MAX_VALUES = 65_536;
const MAX_FORM_FIELDS = 1_000;
const MAX_SIGNED_ELEMENTS = 100;

const isSmallForm = ({ json, text }: Body): boolean =>
  json?.isContainer !== true && text.split('&', MAX_FORM_FIELDS + 1).length <= MAX_FORM_FIELDS;

/** The members of a body that is not too large. A form counts under any type, because the type is not signed. */
export function membersOf(body: Body): JsonValue | null {
  if (body.json?.isContainer === true) return body.json.outline.values <= MAX_VALUES ? body.json : null;
  if (body.kind === 'multipart') return body.members;
  if (!isSmallForm(body)) return null;
  return (body.kind === 'form' ? body : Body.ofText(body.utf8, FORM_TYPE)).members;
}

/** The text at a place; undefined if it is missing. */
export function textAt(webhook: Webhook, at: FieldSelector): string | undefined {
  if (at.place === 'header') return headerOf(webhook, at.name);
  if (at.place === 'query') return parameterOf(webhook, at.name);
  const members = membersOf(webhook.body);
  if (members === webhook.body.json) return members?.scalarAt(at.path);
  // Of a field that comes several times, the last one.
  const [field] = members?.at(at.path) ?? [];
  return (field?.elements.at(-1) ?? field)?.scalar;
}

/** The signatures that this webhook must have: one, or one for each element. None if it has no elements. */
export function signaturesOf(way: Signature, { body }: Webhook): Signature[] {
  const { each } = way;
  if (each === undefined) return [way];
  const elements = membersOf(body)?.at(each)[0]?.elements ?? [];
  if (elements.length > MAX_SIGNED_ELEMENTS) return [];
  return elements.map((_, index) => {
    const inElement = <T extends Slot>(slot: T): T =>
      slot.place === 'body' ? { ...slot, path: [...each, String(index), ...slot.path] } : slot;
    return { ...way, in: inElement(way.in), signs: way.signs.map(inElement) };
  });
}

/** Whether the webhook has a signature, password or token in this way, right or wrong. */
export function isPresent(way: AuthScheme, webhook: Webhook): boolean {
  if (way.kind === 'client-state') return true;
  if (way.kind === 'basic') return headerOf(webhook, 'authorization') !== undefined;
  const places = isSignature(way) ? signaturesOf(way, webhook) : [way];
  return places.some((one) => textAt(webhook, one.in) !== undefined);
}

/** What a template needs besides the webhook. */
export type Signing = {
  /** The body as it is signed, compressed or not. */
  readonly bytes: Buffer;
  readonly url: string;
  readonly secret: string;
};

export type Pieces = readonly (string | Buffer)[];

/** The signed text, in pieces so that the body is not copied. Null if a piece is missing. */
export function signedPieces(way: Signature, webhook: Webhook, signing: Signing): Pieces | null {
  const pieces = way.signs.map((slot) => pieceAt(slot, way, webhook, signing));
  return pieces.includes(undefined) ? null : (pieces as Pieces);
}

function pieceAt(slot: Slot, way: Signature, webhook: Webhook, signing: Signing): string | Buffer | undefined {
  switch (slot.place) {
    case 'literal':
      return slot.text;
    case 'whole':
      return signing.bytes;
    case 'header':
    case 'query':
    case 'part':
      return slotText(slot, way, webhook);
    case 'body':
      // Senders leave out the members that an event does not have.
      return textAt(webhook, slot) ?? '';
    case 'method':
      return webhook.method;
    case 'crc32':
      return String(crc32(signing.bytes));
    case 'form':
      return formText(way, webhook, signing.bytes);
    case 'secret':
      return signing.secret;
    case 'url':
      return way.decodesUrl === true ? signing.url.replaceAll(DECODED_ESCAPES, decodeURIComponent) : signing.url;
  }
}

/** Those of `:/?@!$'()*,;`, which HubSpot lists. */
const DECODED_ESCAPES = /%(?:3[abf]|40|2[14789acf])/gi;

/** The text at a place, or of a part of the field with the signature. */
export function slotText(slot: Slot, way: Signature, webhook: Webhook): string | undefined {
  if (slot.place === 'header' || slot.place === 'query' || slot.place === 'body') return textAt(webhook, slot);
  if (slot.place !== 'part') return undefined;
  const parts = textAt(webhook, way.in)?.split(/[,;\s]+/);
  return parts?.find((part) => part.startsWith(`${slot.name}=`))?.slice(slot.name.length + 1);
}

const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/** All names and values in order. Undefined if the body is no form and nothing else covers it: any body would be accepted. */
function formText(way: Signature, webhook: Webhook, bytes: Buffer): string | undefined {
  const bodyHash = way.bodyHashIn === undefined ? undefined : parameterOf(webhook, way.bodyHashIn);
  if (bodyHash !== undefined) return bodyHash === hash('sha256', bytes) ? '' : undefined;
  if (!isSmallForm(webhook.body)) return hasSlot(way.signs, 'whole') || hasSlot(way.signs, 'crc32') ? '' : undefined;
  const fields = [...new URLSearchParams(webhook.body.text)];
  if (way.sortsValues !== true)
    return fields
      .toSorted(([a], [b]) => compare(a, b))
      .flat()
      .join('');
  return fields
    .toSorted(([a, first], [b, second]) => compare(a, b) || compare(first, second))
    .filter(([name, value], i, all) => name !== all[i - 1]?.[0] || value !== all[i - 1]?.[1])
    .flat()
    .join('');
}

/** The signature of an `hmac` way. Null if the secret does not fit it. */
export function digestOf(way: Signature, secret: string, pieces: Pieces): Buffer | null {
  const key = keyOf(way, secret);
  if (key === null) return null;
  const digest = hasSlot(way.signs, 'secret') ? createHash(way.algorithm) : createHmac(way.algorithm, key);
  for (const piece of pieces) if (piece.length > 0) digest.update(piece);
  return digest.digest();
}
