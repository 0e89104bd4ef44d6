// Says why a request got no response. The texts are ours, because those of errors can name addresses or quote a response.

/** No connection was tried, or the proxy made none. The message is shown, so it names no URL. */
export class NotConnected extends Error {}

const UNTRUSTED = 'the certificate of the endpoint is not signed by a trusted CA; name a private CA in "caFile"';
const NO_CLIENT_CERTIFICATE = 'the endpoint wants a client certificate; name it in "certFile" and "keyFile"';

/** By the code of the error. With all of these, the endpoint has not read the request. */
const BEFORE_REQUEST: readonly (readonly [code: RegExp, reason: string])[] = [
  [/^(ENOTFOUND|EAI_)/, 'the host name of the endpoint cannot be resolved'],
  [/^ECONNREFUSED$/, 'the endpoint refuses connections'],
  [/^(EHOSTUNREACH|ENETUNREACH|EADDRNOTAVAIL)$/, 'there is no route to the endpoint'],
  [/ALERT_CERTIFICATE_REQUIRED$/, NO_CLIENT_CERTIFICATE],
  [/ALERT_(UNKNOWN_CA|ACCESS_DENIED|\w*CERTIFICATE\w*)$/, 'the endpoint rejects our client certificate'],
  // TLS 1.2 has no alert of its own for a missing certificate.
  [/HANDSHAKE_FAILURE$/, 'the endpoint ends the TLS handshake: it wants a client certificate, or other ciphers'],
  [/PROTOCOL_VERSION$|UNSUPPORTED_PROTOCOL$/, 'the endpoint supports neither TLS 1.2 nor 1.3'],
  [/WRONG_VERSION_NUMBER$|PACKET_LENGTH_TOO_LONG$/, 'the endpoint does not speak TLS on this port'],
  [/^CERT_HAS_EXPIRED$/, 'the certificate of the endpoint has expired'],
  [/^CERT_NOT_YET_VALID$/, 'the certificate of the endpoint is not valid yet'],
  [/^ERR_TLS_CERT_ALTNAME_INVALID$/, 'the certificate of the endpoint is for another name'],
  [/SELF_SIGNED|^UNABLE_TO_GET_ISSUER/, UNTRUSTED],
  [/^UNABLE_TO_VERIFY_LEAF_SIGNATURE$/, `${UNTRUSTED}, or let the endpoint send its whole chain`],
  [/^CERT_|^INVALID_(CA|PURPOSE)$/, 'the certificate of the endpoint is not valid'],
];

type Circumstances = {
  /** The connection stood, with its TLS handshake. */
  readonly isConnected: boolean;
  /** It uses TLS, and has never answered this process. */
  readonly mayRejectUs: boolean;
};

/** `wasReached` is false if the item cannot be at fault. */
export function reasonOf(
  error: NodeJS.ErrnoException,
  { isConnected, mayRejectUs }: Circumstances,
): { readonly reason: string; readonly wasReached: boolean } {
  if (error instanceof NotConnected) return { reason: error.message, wasReached: false };
  const code = codeOf(error);
  const known = BEFORE_REQUEST.find(([pattern]) => pattern.test(code));
  if (known !== undefined) return { reason: known[1], wasReached: false };
  if (code.startsWith('HPE_')) return { reason: `the response is not valid HTTP (${code})`, wasReached: true };
  if (!isConnected && code !== 'ECONNRESET')
    return { reason: `no connection to the endpoint (${code})`, wasReached: false };
  // Many servers close the connection without an alert if they do not accept the client.
  const hint = mayRejectUs ? '; it may want a client certificate' : '';
  if (!isConnected) return { reason: `the endpoint closed the connection at once${hint}`, wasReached: false };
  return { reason: `the connection to the endpoint broke (${code})${hint}`, wasReached: true };
}

/** An error of OpenSSL during a write has the code EPROTO, and its reason only in the message. */
function codeOf({ code = 'unknown', message }: NodeJS.ErrnoException): string {
  const reason = code === 'EPROTO' ? /SSL routines:[^:]*:([^:]+):/.exec(message)?.[1] : undefined;
  return reason?.toUpperCase().replaceAll(/\W/g, '_') ?? code;
}
