// Keeps why a webhook was rejected, for those who may read its source. They learn more than the sender.
import type { FastifyRequest } from 'fastify';
import { correctionsOf, whyUnusable } from '../../../lib/json-file/secret-file.ts';
import { cut } from '../../../features/history/store.ts';
import { STEP_BYTES } from '../../../model/body/charsets.ts';
import { inSpace } from '../../../model/space.ts';
import { LOST_KEY } from '../../../features/setup/open-entry.ts';
import { FORMAT_FIELDS, otherFormatOf, ownSignatureOf } from '../../../features/sources/signature-format.ts';
import { isSignature, timesOf, type AuthScheme } from '../../../features/sources/signing/auth-scheme.ts';
import { exceededLimit, isPresent, slotText } from '../../../features/sources/signing/signed-text.ts';
import { hasSlot } from '../../../features/sources/signing/template.ts';
import { isWellFormed, type Refusal, timeMs, verify } from '../../../features/sources/signing/verify.ts';
import type { Source } from '../../../features/sources/source.ts';
import type { Webhook } from '../../../features/sources/webhook.ts';
import { trustedProxies } from '../../server/trusted-proxy.ts';
import type { AppDeps } from '../../app-deps.ts';
import { sentProblem, toProblem } from '../../server/response/error-handler.ts';
import { PROBLEMS } from '../../server/response/problems.ts';
import { retriedProblem } from './retried-problem.ts';

const MAX_HEADER_NAMES = 30;
const MAX_NAME_LENGTH = 40;
const MAX_VALUE_LENGTH = 120;
export const MAX_DETAIL_LENGTH = 400;
/** Each costs another check of the signature, without a pause. So a large body gets none. */
const MAX_CORRECTIONS = 4;

export type Described = Pick<FastifyRequest, 'id' | 'method' | 'ip' | 'headers'>;
type Reason = { readonly reason: string; readonly detail: (source: Source) => string };

/** The response can be a 429, and says the same for a missing and a wrong signature. */
const refusals = new WeakMap<Described, Reason>();

const LACKS = {
  missing: {
    reason: 'secret-missing',
    detail: () => 'the source has no secret yet; enter the one that the sender shows',
  },
  locked: { reason: 'secrets-locked', detail: () => `the secret of the source cannot be decrypted. ${LOST_KEY}` },
};

/** Call it before the problem is thrown. */
export function noteRefusal(
  request: Described,
  refusal: Refusal | NonNullable<Source['lacksSecret']>,
  source: Source,
  webhook: Webhook,
): void {
  const lacksSecret = refusal === 'missing' || refusal === 'locked';
  refusals.set(request, lacksSecret ? LACKS[refusal] : reasonFor(refusal, source, webhook));
}

const isNearby = trustedProxies(['private', 'loopback']);

/** For a request from an IP address that its source does not list. Call it before the problem is thrown. */
export function noteAddress(request: Described): void {
  // A closed connection has none.
  const ip = request.ip ?? '';
  const fix = isNearby(ip)
    ? 'if that is a proxy of yours, name it in TRUST_PROXY, and let it send X-Forwarded-For'
    : 'add it only if the sender publishes it. If it belongs to your platform or CDN, name it in TRUST_PROXY';
  const detail = (source: Source): string =>
    `the IP address ${withoutSecrets(ip, MAX_VALUE_LENGTH, source)} is not in "allow" of the source; ${fix}`;
  refusals.set(request, { reason: 'address-not-allowed', detail });
}

export function recordRejection(error: Error, source: Source, request: Described, deps: AppDeps): void {
  const { evidence, sourceWatch } = deps;
  const problem = toProblem(error);
  const { code, message } = problem;
  const { reason, detail } = refusals.get(request) ?? {
    reason: code,
    detail: () => (code === 'payload-too-large' ? tooLargeDetail(message, request, source) : message),
  };
  if (reason === 'signature-wrong' || reason === 'signature-format') sourceWatch.signatureWasWrong(source.name, reason);
  const acceptedBeforeMs = sourceWatch.acceptedMs(source.name);
  evidence.recorder.rejected(inSpace(source.space, source.name), reason, () => ({
    detail: cut(detail(source), MAX_DETAIL_LENGTH),
    status: PROBLEMS[sentProblem(retriedProblem(problem, source), request).code].status,
    ...describeRequest(request, source),
    ...(acceptedBeforeMs > 0 && { acceptedBeforeMs }),
  }));
}

/** The sender's id lets an operator find the delivery there. The request may be unverified, so only a plain id is shown. */
function tooLargeDetail(message: string, { headers }: Described, source: Source): string {
  const names = [
    ...[...(source.key ?? []), ...(source.spareKey ?? [])].flatMap((at) => (at.place === 'header' ? at.name : [])),
    'webhook-id',
    'svix-id',
  ];
  const name = names.find(
    (one) => !source.secretPlaces.has(`header:${one}`) && /^[\w-]{1,100}$/.test(String(headers[one] ?? '')),
  );
  const delivery =
    name === undefined ? '' : ` (${name}: ${withoutSecrets(String(headers[name]), MAX_VALUE_LENGTH, source)})`;
  if (message.startsWith('an item')) return `${message}${delivery}; "maxBytes" in the source raises that limit`;
  return `${message}${delivery}; neither "maxBytes" nor MAX_CONTENT_BYTES can raise that limit`;
}

const withoutSecrets = (text: string, length: number, { signer }: Source): string =>
  signer?.secrets.some((secret) => text.toLowerCase().includes(secret.toLowerCase())) === true
    ? '(withheld)'
    : cut(text, length);

/** Without the body, the query and credentials. */
export const describeRequest = (request: Described, source: Source) =>
  describeWith(request, (text, length) => withoutSecrets(text, length, source), source.secretPlaces);

/** `shown` shortens a text, or withholds it. */
export function describeWith(request: Described, shown: typeof cut, secretPlaces?: Source['secretPlaces']) {
  const { headers } = request;
  const valueOf = (name: string): string | null => {
    const value = secretPlaces?.has(`header:${name}`) === true ? undefined : headers[name];
    return value === undefined ? null : shown(String(value), MAX_VALUE_LENGTH);
  };
  return {
    requestId: shown(request.id, MAX_VALUE_LENGTH),
    method: request.method,
    address: shown(request.ip ?? '', MAX_VALUE_LENGTH),
    userAgent: valueOf('user-agent'),
    contentType: valueOf('content-type'),
    bodyBytes: /^\d{1,15}$/.test(headers['content-length'] ?? '') ? Number(headers['content-length']) : null,
    headerNames: Object.keys(headers)
      .slice(0, MAX_HEADER_NAMES)
      .map((name) => shown(name, MAX_NAME_LENGTH)),
  };
}

function reasonFor(refusal: Refusal, source: Source, webhook: Webhook): Reason {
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
    return { reason: 'signature-format', detail: () => `the ${placeOf(present)} ${ofFormat}` };
  const cause = isSignature(present)
    ? 'the sender has another secret, or something on the way has changed the request'
    : 'the sender has another secret';
  return {
    reason: 'signature-wrong',
    detail: () =>
      `the ${placeOf(present)} ${slipIn(source, webhook) ?? `is wrong: ${cause}${urlCause(present, webhook, source)}`}`,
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
  const expected = new Set(ways.filter((way) => !isOutdated(way)).map(placeOf));
  const outdated = ways.find((way) => isOutdated(way) && isPresent(way, webhook));
  const note = outdated === undefined ? '' : `; the outdated ${placeOf(outdated)} is not accepted`;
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

function placeOf(way: AuthScheme): string {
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
