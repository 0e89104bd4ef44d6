// Explains why the signature, password or token of a webhook was rejected, and what to correct.
import { correctionsOf, whyUnusable } from '../../lib/json-file/secret-file.ts';
import { STEP_BYTES } from '../../model/body/charsets.ts';
import { FORMAT_FIELDS, otherFormatOf, ownSignatureOf } from '../sources/signature-format.ts';
import { isSignature, timesOf, type AuthScheme } from '../sources/signing/auth-scheme.ts';
import { exceededLimit, isPresent, slotText } from '../sources/signing/signed-text.ts';
import { hasSlot } from '../sources/signing/template.ts';
import { isWellFormed, type Refusal, timeMs, verify } from '../sources/signing/verify.ts';
import type { Source } from '../sources/source.ts';
import type { Webhook } from '../sources/webhook.ts';
import { MAX_VALUE_LENGTH, withoutSecrets } from './describe-request.ts';

/** Each costs another check of the signature, without a pause. So a large body gets none. */
const MAX_CORRECTIONS = 4;

export type Reason = { readonly reason: string; readonly detail: (source: Source) => string };

export function reasonFor(refusal: Refusal, source: Source, webhook: Webhook): Reason {
  const ways = source.signer?.ways ?? [];
  if (refusal === 'stale') return { reason: 'signature-stale', detail: () => staleDetail(ways, webhook) };
  const present = ways.find((way) => !isOutdated(way) && isPresent(way, webhook));
  const limit = exceededLimit(ways, webhook.body);
  if (limit !== null) {
    const reason = present === undefined ? 'signature-missing' : 'signature-wrong';
    return { reason, detail: () => `the signature cannot be checked: ${limit}` };
  }
  if (present === undefined) return { reason: 'signature-missing', detail: () => missingDetail(ways, webhook) };
  const ofFormat = formatDetail(source, webhook);
  if (ofFormat !== undefined)
    return { reason: 'signature-format', detail: () => `the ${whereIs(present)} ${ofFormat}` };
  const cause = isSignature(present)
    ? 'the sender has another secret, or something on the way has changed the request'
    : 'the sender has another secret';
  return {
    reason: 'signature-wrong',
    detail: () =>
      `the ${whereIs(present)} ${slipIn(source, webhook) ?? `is wrong: ${cause}${urlCause(present, webhook, source)}`}`,
  };
}

/** Undefined unless the signature is written in another way than the source expects, which no secret can fix. */
function formatDetail(source: Source, webhook: Webhook): string | undefined {
  const own = ownSignatureOf(source);
  if (own === undefined) return undefined;
  const other = otherFormatOf(own, webhook);
  if (other === undefined)
    return isWellFormed(own, webhook)
      ? undefined
      : 'does not fit "prefix", "encoding" and "algorithm" of the source, so the secret was not checked. The webhook was not kept: only its sender can send it again';
  const changes = FORMAT_FIELDS.filter((name) => other[name] !== own[name]).map(
    (name) => `"${name}" to ${withoutSecrets(other[name], MAX_VALUE_LENGTH, source) || 'an empty text'}`,
  );
  return `has another format than the source expects, whatever the secret is: set ${changes.join(' and ')}`;
}

/** Without the query and the sub-path, which can have secrets. */
function urlCause(way: AuthScheme, { urls, path = '' }: Webhook, source: Source): string {
  if (!isSignature(way) || !hasSlot(way.signs, 'url')) return '';
  const [url = ''] = (way.url ?? urls()[0] ?? '').split('?', 1);
  const shown = path !== '' && url.endsWith(path) ? `${url.slice(0, -path.length)}/…` : url;
  const setting = way.url === undefined ? 'set PUBLIC_URL' : 'correct "url" in "verify"';
  return `. The signature also covers the URL, and was checked for ${withoutSecrets(shown, MAX_VALUE_LENGTH, source)} (if the sender uses another URL, ${setting})`;
}

const isOutdated = (way: AuthScheme): boolean => isSignature(way) && way.isOutdated === true;

function missingDetail(ways: readonly AuthScheme[], webhook: Webhook): string {
  const expected = new Set(ways.filter((way) => !isOutdated(way)).map(whereIs));
  const outdated = ways.find((way) => isOutdated(way) && isPresent(way, webhook));
  const note = outdated === undefined ? '' : `; the outdated ${whereIs(outdated)} is not accepted`;
  return `the request has no ${[...expected].join(' or ')}${note}`;
}

/** A mistake in the secret file that explains the rejection. A secret can really have quotes, so the correction must fit. */
function slipIn({ signer }: Source, webhook: Webhook): string | undefined {
  if (signer === null) return undefined;
  const fitting = signer.secrets
    .flatMap(correctionsOf)
    .slice(0, webhook.unpacked.length > STEP_BYTES ? 0 : MAX_CORRECTIONS)
    .find(({ secret }) => verify({ ...signer, secrets: [secret] }, webhook, Date.now()) !== 'wrong');
  if (fitting !== undefined) return `would be right, but in the secret file ${fitting.cure}`;
  const unusable = signer.secrets.map(whyUnusable).find((why) => why !== undefined);
  return unusable && `does not fit the secret file: ${unusable}`;
}

function whereIs(way: AuthScheme): string {
  if (way.kind === 'client-state') return 'clientState in the body';
  if (way.kind === 'basic') return 'password in the header authorization';
  const what = isSignature(way) ? 'signature' : 'token';
  return way.in.place === 'header' ? `${what} in the header ${way.in.name}` : `${what} in the ${way.in.place}`;
}

function staleDetail(ways: readonly AuthScheme[], webhook: Webhook): string {
  for (const way of ways.filter((one) => isSignature(one))) {
    for (const slot of timesOf(way)) {
      const ageSeconds = Math.round((Date.now() - timeMs(slotText(slot, way, webhook))) / 1_000);
      if (Number.isNaN(ageSeconds)) continue;
      const when = ageSeconds < 0 ? `${-ageSeconds} s in the future` : `${ageSeconds} s old`;
      return `the signature is right, but ${when}, and ${way.toleranceMs / 1_000} s are allowed: an old request was sent again, or a clock is wrong`;
    }
  }
  return 'the signature is right, but its time is missing or cannot be read';
}
