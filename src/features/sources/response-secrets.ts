// Gives responses their secrets, and keeps their digests from becoming the signatures of forged webhooks.
import { FileError, type ReadFile, secretsIn } from '../../lib/json-file/json-file.ts';
import { placeholdersOf, type ResponseTemplate } from './response-template.ts';
import { isSignature } from './signing/auth-scheme.ts';
import { hasSlot } from './signing/template.ts';
import type { Source } from './source.ts';

/** `field` is its path in the source, such as `checks.0.secretFile`. */
export type Report = (field: string, mistake: string) => void;

const hashesSecret = (template: ResponseTemplate): boolean =>
  placeholdersOf(template).some(({ place }) => place === 'secret');

export function withResponseSecrets(source: Source, readFile: ReadFile, report: Report): Source {
  const withSecret = (template: ResponseTemplate, field: string): ResponseTemplate => {
    if (template.secretFile === undefined) {
      const needsOne = template.hmac !== undefined || hashesSecret(template);
      if (needsOne && (source.signer?.secrets.length ?? 0) === 0)
        report(field, 'needs secretFile, because verify has no secret');
      return template;
    }
    try {
      return { ...template, secret: secretsIn(readFile(template.secretFile)).at(-1) ?? '' };
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      report(`${field}.secretFile`, error.message);
      return template;
    }
  };
  const { response, checks } = source;
  return {
    ...source,
    response: response === null || typeof response === 'string' ? response : withSecret(response, 'response'),
    checks: checks.map((check, i) => ({ ...check, response: withSecret(check.response, `checks.${i}`) })),
  };
}

/** The secrets that go into an HMAC, and into a plain hash, of any response. Sources can share a secret. */
export type ExposedSecrets = { readonly inHmac: ReadonlySet<string>; readonly inHash: ReadonlySet<string> };

export function exposedSecretsOf(sources: readonly Source[]): ExposedSecrets {
  const secretsOf = (exposes: (template: ResponseTemplate, source: Source, isUnsigned: boolean) => boolean) =>
    new Set(
      sources.flatMap((source) =>
        [{ response: source.response, isUnsigned: false }, ...source.checks].flatMap(({ response, isUnsigned }) =>
          response !== null && typeof response !== 'string' && exposes(response, source, isUnsigned)
            ? (response.secret ?? source.signer?.secrets ?? [])
            : [],
        ),
      ),
    );
  return { inHmac: secretsOf(signsForStrangers), inHash: secretsOf(hashesSecret) };
}

/** Not if the text is from a body that the sender has signed, as with Zoom. A GET, which needs no proof, has no body. */
function signsForStrangers({ hmac }: ResponseTemplate, { signer }: Source, isUnsigned: boolean): boolean {
  if (hmac === undefined) return false;
  const isBodySigned = signer?.ways.every((way) => isSignature(way) && hasSlot(way.signs, 'whole')) === true;
  const places = hmac.of.flatMap((piece) => (typeof piece === 'string' ? [] : piece.place));
  return isUnsigned || !isBodySigned || places.length === 0 || places.some((place) => place !== 'body');
}

export function withForgeryGuard(source: Source, { inHmac, inHash }: ExposedSecrets, report: Report): Source {
  const { signer } = source;
  if (signer === null) return source;
  // No limit on the hashed text would help, because anybody can extend a plain hash.
  const isPlainHash = signer.ways.some(
    (way) => isSignature(way) && way.isOutdated !== true && hasSlot(way.signs, 'secret'),
  );
  if (isPlainHash && signer.secrets.some((secret) => inHash.has(secret)))
    report('verify', 'a response has a hash of the same secret, with which anybody could forge this signature');
  return signer.secrets.some((secret) => inHmac.has(secret))
    ? { ...source, signer: { ...signer, signsChallenges: true } }
    : source;
}
