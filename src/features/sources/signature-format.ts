// Recognises a signature that is written in another way than its source expects. It calculates no signature.
import type { Signature } from './signing/auth-scheme.ts';
import { signatureField } from './signing/signed-text.ts';
import { DIGEST_BYTES, isWellFormed, MAX_SIGNATURES, MIN_PUBLIC_SIGNATURE_BYTES } from './signing/verify.ts';
import type { Source } from './source.ts';
import type { Webhook } from './webhook.ts';

export const FORMAT_FIELDS = ['prefix', 'encoding', 'algorithm'] as const;

/** An RSA signature of 4,096 bits has 1,024 hexadecimal digits. */
const MAX_FIELD_LENGTH = 2_048;
const WRITTEN = /^([\w-]{1,20}[=:])?(?:([\da-f]+)|([\w+/-]+={0,2}))$/i;
const ALGORITHMS = ['sha1', 'sha256', 'sha512'] as const;

/** The signature of a source without a preset, whose format a person has entered. */
export function ownSignatureOf({ senderName, signer }: Source): Signature | undefined {
  const [way, ...others] = senderName === null ? (signer?.ways ?? []) : [];
  return others.length === 0 && (way?.kind === 'hmac' || way?.kind === 'public-key') ? way : undefined;
}

/** `way` with the format that the webhook has. Undefined if it has the format of `way`, or none that is known. */
export function otherFormatOf(way: Signature, webhook: Webhook): Signature | undefined {
  const field = signatureField(way, webhook);
  const parts = field.length > MAX_FIELD_LENGTH ? [] : field.split(/[,;\s]+/, MAX_SIGNATURES);
  const formats = parts.flatMap((part) => formatOf(part, way) ?? []);
  // The signature of a public key has no fixed length, so hexadecimal digits would pass as base64.
  if (way.kind === 'hmac' && isWellFormed(way, webhook)) return undefined;
  return formats.some((one) => FORMAT_FIELDS.every((name) => one[name] === way[name])) ? undefined : formats[0];
}

function formatOf(part: string, way: Signature): Signature | undefined {
  const [, prefix = '', hex, base64 = ''] = WRITTEN.exec(part) ?? [];
  const encoding = hex === undefined ? 'base64' : 'hex';
  const bytes = Buffer.byteLength(hex ?? base64, encoding);
  if (way.kind === 'public-key') return bytes < MIN_PUBLIC_SIGNATURE_BYTES ? undefined : { ...way, prefix, encoding };
  const algorithm = ALGORITHMS.find((one) => DIGEST_BYTES[one] === bytes);
  return algorithm && { ...way, prefix, encoding, algorithm };
}
