// Reads the CAs and the client certificate for an endpoint.
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { FileError } from '../../lib/json-file/json-file.ts';
import type { PushTarget } from '../delivery/push-target.ts';

/** As PEM. */
export type Certificates = { readonly ca?: string; readonly cert?: string; readonly key?: string };

/** Reads a file with a parser that throws `FileError`. */
type Read = <T>(file: string, parse: (text: string) => T) => T;

/** Throws `FileError`. Node would ignore an invalid CA, and the endpoint would be blamed for it. */
export function readCertificates({ caFile, certFile, keyFile }: PushTarget, read: Read): Certificates {
  const trusted = caFile === undefined ? {} : { ca: read(caFile, certificatesIn) };
  if (certFile === undefined || keyFile === undefined) return trusted;
  const cert = read(certFile, certificatesIn);
  const key = read(keyFile, (text) => {
    if (!new X509Certificate(cert).checkPrivateKey(keyIn(text)))
      throw new FileError(`it is not the key of the first certificate in ${certFile}`);
    return text;
  });
  try {
    createSecureContext({ cert, key });
  } catch (error) {
    throw new FileError(`${certFile}: it cannot be used (${(error as NodeJS.ErrnoException).code})`);
  }
  return { ...trusted, cert, key };
}

function certificatesIn(text: string): string {
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  try {
    if (blocks.length > 0) return blocks.map((block) => new X509Certificate(block).toString()).join('');
  } catch {
    // The message of OpenSSL would not help.
  }
  throw new FileError('it must contain certificates as PEM, which begin with -----BEGIN CERTIFICATE-----');
}

function keyIn(text: string): KeyObject {
  try {
    return createPrivateKey(text);
  } catch {
    throw new FileError('it must contain a private key as PEM, without a passphrase');
  }
}
