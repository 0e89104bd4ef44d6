// Certificates for endpoints and their clients.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** Writes NAME.crt and NAME.key into the folder, and returns them. Without `ca`, it is a CA itself. */
export function certifyIn(
  dir: string,
  name: string,
  ca?: string,
  keyKind = 'ec -pkeyopt ec_paramgen_curve:P-256',
  days = 2,
): { readonly cert: string; readonly key: string } {
  const key = `-newkey ${keyKind} -nodes -keyout ${name}.key`;
  const names = 'subjectAltName=IP:127.0.0.1,DNS:receiver.test,DNS:unknown.test';
  const signed = ca === undefined ? '' : ` -CA ${ca}.crt -CAkey ${ca}.key -addext ${names}`;
  spawnSync('openssl', `req -x509 -days ${days} -subj /CN=${name} ${key} -out ${name}.crt${signed}`.split(' '), {
    cwd: dir,
  });
  const read = (ending: string): string => readFileSync(join(dir, `${name}.${ending}`), 'utf8');
  return { cert: read('crt'), key: read('key') };
}
