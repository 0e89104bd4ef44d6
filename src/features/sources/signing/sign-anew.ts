// Signs a stored request in its sender's own scheme and with the present time, so that the sender's handlers accept it.
import { hash } from 'node:crypto';
import { IMPORTED, type Proof } from '../../../model/content.ts';
import type { OriginalRequest } from '../../../model/original.ts';
import { Outgoing, UndecodableBody } from './outgoing.ts';
import { digestOf, signaturesOf, signedPieces, slotText, textAt } from './signed-text.ts';
import type { Slot } from './template.ts';
import {
  appliesTo,
  fieldOf,
  fits,
  isSignature,
  nameOf,
  type Signature,
  timesOf,
  type AuthScheme,
} from './auth-scheme.ts';

export type Signer = { readonly ways: readonly AuthScheme[]; readonly secrets: readonly string[] };

export type SignedRequest = {
  readonly method: string;
  /** The address of the endpoint, with the query of the request. */
  readonly url: string;
  /** Without `host` and `content-length`. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
  /** Why the request was not signed; null if it was. */
  readonly unsigned: string | null;
};

/**
 * Returns the request as it goes to the endpoint at `url`. `signer` is that of the item's source, or null. A request is
 * signed only if it was saved with a proof, in a way that the source still has. `nowMs` is the time of day.
 */
export function signAnew(
  request: OriginalRequest,
  signer: Signer | null,
  { url, nowMs }: { readonly url: string; readonly nowMs: number },
): SignedRequest {
  let outgoing = new Outgoing(request, url);
  let unsigned;
  try {
    unsigned = signer === null ? 'its source has no secret' : sign(outgoing, request.proof, signer, nowMs);
  } catch (error) {
    if (!(error instanceof UndecodableBody)) throw error;
    // As it came, because a new time would not fit the old signature.
    [outgoing, unsigned] = [new Outgoing(request, url), error.message];
  }
  const { method, headers, bytes: body } = outgoing;
  return { method, url: outgoing.url.href, headers, body, unsigned };
}

/** Returns why it cannot, or null. */
function sign(outgoing: Outgoing, proof: Proof | undefined, { ways, secrets }: Signer, nowMs: number): string | null {
  if (proof === undefined) return 'it did not come with a valid signature, or an earlier release saved it';
  const proven = ways.find((way) => proof.way === IMPORTED || nameOf(way) === proof.way);
  if (proven === undefined) return 'its source has another scheme now';
  if (proven.kind === 'public-key') return 'only the sender has the private key';
  if (proven.kind === 'token' || proven.kind === 'client-state') outgoing.restoreSecrets(secrets);

  // Some senders sign in several ways at once, and a handler can check any of them.
  const isBeside = (way: AuthScheme): boolean =>
    JSON.stringify(fieldOf(way)) !== JSON.stringify(fieldOf(proven)) && appliesTo(way, outgoing) && came(way, outgoing);
  const signed = [proven, ...ways.filter(isBeside)].filter((way) =>
    prove(way, secretsFor(way, proven, secrets, proof), outgoing, proof, nowMs),
  );
  return signed.length > 0 ? null : 'the secret does not fit the scheme, or the request lacks what the scheme signs';
}

function came(way: AuthScheme, outgoing: Outgoing): boolean {
  const [first = way] = isSignature(way) ? signaturesOf(way, outgoing) : [];
  return outgoing.lacks(fieldOf(first)) || textAt(outgoing, fieldOf(first)) !== undefined;
}

/**
 * While a secret is replaced: the one that the sender used, or else the newest. Where there is room, the others sign too,
 * in the sender's order, because some handlers read only the first or the last signature.
 */
function secretsFor(way: AuthScheme, proven: AuthScheme, secrets: readonly string[], proof: Proof): string[] {
  const fitting = secrets.filter((secret) => fits(way, secret));
  const used = fitting.find((secret) => secret === secrets[proof.secret ?? -1]) ?? fitting.at(-1);
  if (used === undefined) return [];
  if (!isSignature(way)) return [used];
  const others = fitting.filter((secret) => secret !== used);
  const hasOwnSecret = [way, proven].some((one) => isSignature(one) && one.hasOwnSecret === true);
  if (way !== proven && hasOwnSecret) return [others[0] ?? used];
  const several = way === proven ? proof.several : undefined;
  if (several === undefined && way.takesSeveral !== true) return [used];
  return several?.isFirst === false ? [...others, used] : [used, ...others];
}

/** Returns whether it could. */
function prove(way: AuthScheme, secrets: readonly string[], outgoing: Outgoing, proof: Proof, nowMs: number): boolean {
  const [secret] = secrets;
  if (secret === undefined) return false;
  switch (way.kind) {
    case 'hmac':
      return signaturesOf(way, outgoing)
        .map((one) => addSignatures(one, secrets, outgoing, proof, nowMs))
        .includes(true);
    case 'basic':
      outgoing.set(fieldOf(way), `Basic ${Buffer.from(secret).toString('base64')}`);
      return true;
    case 'token':
      outgoing.set(way.in, proof.isBearer === true ? `Bearer ${secret}` : secret);
      return true;
    case 'client-state':
      // It is in the body.
      return true;
    case 'public-key':
      return false;
  }
}

function addSignatures(
  way: Signature,
  secrets: readonly string[],
  outgoing: Outgoing,
  proof: Proof,
  nowMs: number,
): boolean {
  const times = way.timeCopyAt === undefined ? timesOf(way) : [...timesOf(way), way.timeCopyAt];
  for (const slot of times) setSlot(slot, timeLike(slotText(slot, way, outgoing), way, nowMs), way, outgoing);
  for (const slot of way.signs) {
    // An imported event has no id in a header. This one is the same in each attempt.
    const isMissing = slot.place === 'header' && slotText(slot, way, outgoing) === undefined;
    if (isMissing) setSlot(slot, hash('sha256', outgoing.bytes).slice(0, 32), way, outgoing);
  }
  const bytes = proof.isOfUnpacked === true ? outgoing.unpacked : outgoing.bytes;
  if (way.bodyHashIn !== undefined) {
    const at = { place: 'query', name: way.bodyHashIn } as const;
    if (textAt(outgoing, at) !== undefined || outgoing.body.json?.isContainer === true)
      outgoing.set(at, hash('sha256', bytes));
  }

  const signatures = secrets.flatMap((secret) => {
    const pieces = signedPieces(way, outgoing, { bytes, url: outgoing.url.href, secret });
    const digest = pieces && digestOf(way, secret, pieces);
    return digest === null ? [] : way.prefix + digest.toString(way.encoding);
  });
  if (signatures.length === 0) return false;
  const all = signatures.join(proof.several?.separator ?? way.separator ?? ',');
  const names = way.signs.flatMap((slot) => (slot.place === 'part' ? [`${slot.name}=`] : []));
  const isKept = (part: string): boolean =>
    names.some((name) => part.startsWith(name)) || (names.length > 0 && !part.startsWith(way.prefix));
  setParts(way, outgoing, (parts) => {
    const at = parts.findIndex((part) => !isKept(part));
    return parts.filter(isKept).toSpliced(at === -1 ? parts.length : at, 0, all);
  });
  return true;
}

function setSlot(slot: Slot, text: string, way: Signature, outgoing: Outgoing): void {
  if (slot.place === 'header' || slot.place === 'query' || slot.place === 'body') outgoing.set(slot, text);
  if (slot.place !== 'part') return;
  const name = `${slot.name}=`;
  setParts(way, outgoing, (parts) =>
    parts.some((part) => part.startsWith(name))
      ? parts.map((part) => (part.startsWith(name) ? name + text : part))
      : [...parts, name + text],
  );
}

/** Changes the parts of the field with the signature, such as `t=1` and `v1=…`. */
function setParts(way: Signature, outgoing: Outgoing, change: (parts: string[]) => string[]): void {
  const field = textAt(outgoing, way.in) ?? '';
  const separator = /[,;\s]+/.exec(field)?.[0] ?? way.separator ?? ',';
  outgoing.set(way.in, change(field.split(/[,;\s]+/).filter((part) => part !== '')).join(separator));
}

/** The present time, written like the earlier one. */
function timeLike(earlier: string | undefined, { timeFormat }: Signature, nowMs: number): string {
  const now = new Date(nowMs);
  if (earlier === undefined ? timeFormat === 'ms' : /^\d{12,}$/.test(earlier)) return String(now.getTime());
  if (earlier === undefined ? timeFormat !== 'iso' : /^\d+$/.test(earlier)) return String(Math.floor(nowMs / 1_000));
  if (earlier?.endsWith('GMT') === true) return now.toUTCString();
  return earlier?.includes('.') === true ? now.toISOString() : now.toISOString().replace(/\.\d+/, '');
}
