// Reads the secrets of a push. Each function throws `FileError`, whose message never contains the text.
import { unescape } from 'node:querystring';
import { FileError, secretsIn } from '../../lib/json-file/json-file.ts';
import { onlyLineIn } from '../../lib/json-file/secret-file.ts';
import { pushUrlIn } from './push-target.ts';
import { mistakesInUrl } from './templates/url-template.ts';

const MIN_SECRET_BYTES = 24;

/** User and password become a header. */
export function addressWithLoginIn(text: string): {
  readonly url: URL;
  readonly login: Readonly<Record<string, string>>;
} {
  const url = pushUrlIn(onlyLineIn(text));
  if (url === null) throw new FileError('it must contain one https:// URL');
  const [mistake] = mistakesInUrl(url);
  if (mistake !== undefined) throw new FileError(mistake);
  if (url.username === '' && url.password === '') return { url, login: {} };
  const credentials = Buffer.from(unescape(`${url.username}:${url.password}`)).toString('base64');
  url.username = '';
  url.password = '';
  return { url, login: { authorization: `Basic ${credentials}` } };
}

export function headerIn(text: string): string {
  const value = onlyLineIn(text);
  if (!/^[\x20-\x7e]+$/.test(value)) throw new FileError('it must contain the text of one header, in ASCII');
  return value;
}

export function clientSecretIn(text: string): string {
  const secret = onlyLineIn(text);
  if (secret === '') throw new FileError('it must contain one client secret');
  return secret;
}

export function signingSecretsIn(text: string): string[] {
  const secrets = secretsIn(text);
  if (secrets.every(isLongEnough)) return secrets;
  throw new FileError(
    `each line must contain at least ${MIN_SECRET_BYTES} random bytes in base64, such as from "openssl rand -base64 32"`,
  );
}

function isLongEnough(secret: string): boolean {
  const text = secret.replace(/^whsec_/, '');
  return /^[A-Za-z0-9+/]+=*$/.test(text) && Buffer.from(text, 'base64').length >= MIN_SECRET_BYTES;
}
