// Asks an authorization server for an access token, with the client credentials grant (RFC 6749, section 4.4).
import tls from 'node:tls';
import { readRetryAfterMs } from '../../client/retry-after.ts';
import { PUSH_HEADER } from '../access/keyring.ts';
import { type Answer, Connection, MAX_BODY_BYTES, type OutgoingRequest } from './connection.ts';
import type { Receiver } from './read-receivers.ts';
import { agentFor, type Network } from './receiver-agent.ts';

type OAuth2 = NonNullable<Receiver['oauth2']>;

export type Granted = { readonly token: string; readonly lifetimeMs: number };
/** `reason` is from our own list, because a response could quote the secret. */
export type NotGranted = { readonly reason: string; readonly retryAfterMs: number | null };

export const TOKEN_TIMEOUT_SECONDS = 10;
/** If the server does not say. A token that ends sooner is replaced after its first 401. */
const USUAL_LIFETIME_MS = 3_600_000;

const OF_CLIENT = 'check clientId, the client secret and credentialsIn';
const OF_GRANT = 'allow the client credentials grant for this client';
/** By the errors of RFC 6749, section 5.2, and of RFC 8707. */
const FIXES: ReadonlyMap<unknown, string> = new Map([
  ['invalid_client', OF_CLIENT],
  ['invalid_grant', OF_CLIENT],
  ['unauthorized_client', OF_GRANT],
  ['unsupported_grant_type', OF_GRANT],
  ['invalid_scope', 'check scope'],
  ['invalid_target', 'check parameters'],
  ['invalid_request', 'check scope, parameters and credentialsIn'],
  ['access_denied', 'check the client secret, scope and parameters'],
]);

/** The installed package also runs on Node before 22.15, which lists only its bundled ones. */
const trustedCertificates = (): readonly string[] => tls.getCACertificates?.() ?? tls.rootCertificates;

/** The token URL passes the same checks of addresses as the endpoint, and no redirect is followed. */
export function tokenSource(receiver: Receiver, oauth2: OAuth2, network: Network, mark: string | null) {
  const { url } = oauth2;
  const { ca, ...client } = receiver.certificates;
  // An endpoint with a private CA can take the tokens of a public server.
  const others = ca === undefined || url.origin === receiver.url.origin ? [] : trustedCertificates();
  const certificates = { ...client, ...(ca !== undefined && { ca: [ca, ...others].join('\n') }) };
  const timeoutSeconds = TOKEN_TIMEOUT_SECONDS;
  const agent = agentFor({ ...receiver, ...receiver.tokenRules, url, certificates, timeoutSeconds }, network);
  const connection = new Connection(agent, timeoutSeconds, { awaitsBody: true, keptBytes: MAX_BODY_BYTES });
  const request = requestOf(oauth2, receiver.clientSecret ?? '', mark);
  return {
    ask: async (): Promise<Granted | NotGranted> => grantIn(await connection.send(request)),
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

function grantIn(answer: Answer): Granted | NotGranted {
  if (answer.status === null) return { reason: answer.reason, retryAfterMs: null };
  const { status, body, retryAfter = null } = answer;
  const { access_token: token, expires_in: expiresIn, error } = fieldsIn(body);
  const isSuccess = status >= 200 && status < 300;
  if (isSuccess && typeof token === 'string' && /^[!-~]+$/.test(token)) {
    // Some servers write the number as a text. With a life of 0, each request would cost a token.
    const seconds = Number(expiresIn);
    return { token, lifetimeMs: seconds > 0 ? seconds * 1_000 : USUAL_LIFETIME_MS };
  }
  const fix = FIXES.get(error);
  const detail = fix === undefined ? (isSuccess ? ', but no usable access_token' : '') : `, ${String(error)}; ${fix}`;
  return { reason: `status ${status}${detail}`, retryAfterMs: readRetryAfterMs(retryAfter, Date.now()) };
}
