// Asks an authorization server for an access token, with the client credentials grant (RFC 6749, section 4.4).
import tls from 'node:tls';
import { readRetryAfterMs } from '../../client/retry-after.ts';
import { PUSH_HEADER } from '../features/auth/keyring.ts';
import type { OutgoingRequest } from '../features/push-request/outgoing-request.ts';
import type { Endpoint } from '../features/push-request/read-endpoints.ts';
import { type Answer, Connection, MAX_BODY_BYTES } from './connection.ts';
import { agentFor, type Network } from './endpoint-agent.ts';
import { withoutCredentials } from './withhold.ts';

type OAuth2 = NonNullable<Endpoint['oauth2']>;

export type Granted = { readonly token: string; readonly lifetimeMs: number };
/** `reason` can quote the server, which has seen no item. */
export type NotGranted = { readonly reason: string; readonly retryAfterMs: number | null };

export const TOKEN_TIMEOUT_SECONDS = 10;
/** If the server does not say. A token that ends sooner is replaced when the endpoint rejects it. */
const USUAL_LIFETIME_MS = 3_600_000;

const MAX_REASON_LENGTH = 250;
/** `error` and `error_description` of RFC 6749, and what servers use in their place. Other fields can have a token. */
const REASON_FIELD = /^(?:err(?:ors?)?[_-]?)?(?:code|description|summary|message|msg|title|details?|reason|hint)?$/i;

/** The installed package also runs on Node before 22.15, which lists only its bundled ones. */
const trustedCertificates = (): readonly string[] => tls.getCACertificates?.() ?? tls.rootCertificates;

/** The token URL passes the same checks of addresses as the endpoint, and no redirect is followed. */
export function tokenSource(endpoint: Endpoint, oauth2: OAuth2, network: Network, mark: string | null) {
  const { url } = oauth2;
  const { ca, ...client } = endpoint.certificates;
  // An endpoint with a private CA can take the tokens of a public server.
  const others = ca === undefined || url.origin === endpoint.url.origin ? [] : trustedCertificates();
  const certificates = { ...client, ...(ca !== undefined && { ca: [ca, ...others].join('\n') }) };
  const timeoutSeconds = TOKEN_TIMEOUT_SECONDS;
  const agent = agentFor({ ...endpoint, ...endpoint.tokenRules, url, certificates, timeoutSeconds }, network);
  const connection = new Connection(agent, timeoutSeconds, { awaitsBody: true, keptBytes: MAX_BODY_BYTES });
  const request = requestOf(oauth2, endpoint.clientSecret ?? '', mark);
  const secrets = [endpoint.clientSecret, request.headers['authorization']?.slice('Basic '.length), mark].flatMap(
    (one) => one ?? [],
  );
  return {
    ask: async (): Promise<Granted | NotGranted> => grantIn(await connection.send(request), secrets),
    close: (): void => connection.close(),
  };
}

function requestOf(oauth2: OAuth2, secret: string, mark: string | null): OutgoingRequest {
  const { url, clientId, scope, parameters, credentialsIn } = oauth2;
  const form = new URLSearchParams({
    grant_type: 'client_credentials',
    ...(scope !== undefined && { scope }),
    ...parameters,
    ...(credentialsIn === 'body' && { client_id: clientId, client_secret: secret }),
  });
  // RFC 6749, section 2.3.1.
  const login = [clientId, secret].map((part) => encodeURIComponent(part.toWellFormed())).join(':');
  const headers = {
    'content-type': 'application/x-www-form-urlencoded',
    accept: 'application/json',
    'user-agent': 'item-integration',
    ...(credentialsIn === 'header' && { authorization: `Basic ${btoa(login)}` }),
    ...(mark !== null && { [PUSH_HEADER]: mark }),
  };
  return { method: 'POST', url, headers, body: Buffer.from(form.toString()) };
}

function fieldsIn(body: Buffer): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(new TextDecoder().decode(body))) as Record<string, unknown>;
  } catch {
    return {};
  }
}

function reasonsIn(value: unknown, levels = 3): string[] {
  if (typeof value === 'string') return [value];
  if (typeof value !== 'object' || value === null || levels === 0) return [];
  const fields = Object.entries(value).filter(([name]) => Array.isArray(value) || REASON_FIELD.test(name));
  return fields.flatMap(([, inner]) => reasonsIn(inner, levels - 1));
}

/** One line. It ends before the trace id of Microsoft Entra, which would make each failure a new problem. */
function shownReason(text: string, secrets: readonly string[]): string {
  const withheld = withoutCredentials(text.slice(0, 16 * MAX_REASON_LENGTH), secrets);
  const plain = withheld.replaceAll(/<(style|script)\b[^]*?(?:<\/\1>|$)|<[^<>]*>|Trace ID:[^]*/g, ' ');
  return plain
    .replaceAll(/[\s\p{C}]+/gu, ' ')
    .trim()
    .slice(0, MAX_REASON_LENGTH)
    .toWellFormed();
}

function grantIn(answer: Answer, secrets: readonly string[]): Granted | NotGranted {
  if (answer.status === null) return { reason: answer.reason, retryAfterMs: null };
  const { status, body, retryAfter = null } = answer;
  const fields = fieldsIn(body);
  const { access_token: token, expires_in: expiresIn } = fields;
  const isSuccess = status >= 200 && status < 300;
  if (isSuccess && typeof token === 'string' && /^[!-~]+$/.test(token)) {
    // Some servers write the number as a text. With a life of 0, each request would cost a token.
    const seconds = Number(expiresIn);
    return { token, lifetimeMs: seconds > 0 ? seconds * 1_000 : USUAL_LIFETIME_MS };
  }
  const said = shownReason(reasonsIn(fields).join(': ') || (status >= 400 ? body.toString() : ''), secrets);
  const detail = `${isSuccess ? ', but no usable access_token' : ''}${said && `, ${said}`}`;
  return { reason: `status ${status}${detail}`, retryAfterMs: readRetryAfterMs(retryAfter, Date.now()) };
}
