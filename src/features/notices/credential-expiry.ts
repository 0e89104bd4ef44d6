// Reads expiry dates, and words the problem for those that are near.
import { X509Certificate } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fullNameOf, isLiveAt, type KeyRecord } from '../auth/key-file.ts';
import { REPLACED_KEY_CURE } from '../status/problems.ts';
import type { Finding } from '../status/report.ts';

const DAY_MS = 86_400_000;
const WARN_BEFORE_MS = 14 * DAY_MS;
/** An instance reports a limited number of problems, and others must fit in. */
const MAX_REPORTED = 20;

/** `name` is that of its problem. `what` begins the sentence, and `advice` follows it. */
export type Expiry = { readonly name: string; readonly what: string; readonly atMs: number; readonly advice: string };

/** The earliest first. A text has the date and no countdown, so that all instances report the same one. */
export const expiryFindings = (expiries: readonly Expiry[], nowMs: number): Finding[] =>
  expiries
    .filter(({ atMs }) => atMs - nowMs <= WARN_BEFORE_MS)
    .toSorted((a, b) => a.atMs - b.atMs)
    .slice(0, MAX_REPORTED)
    .map(({ name, what, atMs, advice }) => {
      const time = new Date(atMs).toISOString().slice(0, 16).replace('T', ' at ');
      return {
        kind: 'expiry',
        name,
        text: `${what} ${atMs > nowMs ? 'expires' : 'expired'} on ${time} UTC. ${advice}`,
      };
    });

/** Empty if it cannot be read. Whatever uses the file reports that. */
export const textOrNothing = (path: string): Promise<string> => readFile(path, 'utf8').catch(() => '');

/** Infinity without a valid certificate. */
function endsMsIn(pem: string): number[] {
  try {
    const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
    return blocks?.map((block) => new X509Certificate(block).validToDate.getTime()) ?? [Infinity];
  } catch {
    return [Infinity];
  }
}

export const chainEndMs = (pem: string): number => Math.min(...endsMsIn(pem));
/** The last one counts, because such a list usually keeps the authorities that were replaced. */
export const authoritiesEndMs = (pem: string): number => Math.max(...endsMsIn(pem));

/** The `exp` of a JSON Web Token in a header, or Infinity. One that lives for a day at most is renewed by a program. */
export function tokenEndMs(header: string): number {
  const [, payload = ''] = /^(?:\w+ +)?eyJ[\w-]+\.([\w-]+)\./m.exec(header) ?? [];
  try {
    const { exp, iat = 0 } = JSON.parse(Buffer.from(payload, 'base64url').toString()) as {
      exp?: unknown;
      iat?: number;
    };
    return typeof exp === 'number' && exp > 0 && 1_000 * (exp - iat) > DAY_MS ? 1_000 * exp : Infinity;
  } catch {
    return Infinity;
  }
}

const RENEW = 'see docs/operations.md#renew-certificates.';

/** Of the files `*.crt`. */
export async function expiriesInFolder(folder: string): Promise<Expiry[]> {
  const names = (await readdir(folder).catch(() => [])).filter((name) => name.endsWith('.crt'));
  const all = names.map(async (name) => ({
    name,
    what: `The certificate ${name}`,
    atMs: (name === 'ca.crt' ? authoritiesEndMs : chainEndMs)(await textOrNothing(join(folder, name))),
    advice:
      name === 'nginx.crt'
        ? `From then on, senders cannot connect. Renew it, for example with "certbot renew"; ${RENEW}`
        : `From then on, connections that rely on it fail. Renew it; ${RENEW}`,
  }));
  return Promise.all(all);
}

/** An expired key matters for two weeks, unless its client has another. The status names no clients, so only the id is given. */
export function expiriesOfKeys(keys: readonly KeyRecord[], nowMs: number): Expiry[] {
  const newest = new Map(keys.filter(isLiveAt(nowMs)).map((key) => [fullNameOf(key), key]));
  return keys.flatMap((key) => {
    if (key.expiresAt === null) return [];
    const atMs = Date.parse(key.expiresAt);
    if (atMs <= nowMs && (newest.has(fullNameOf(key)) || nowMs - atMs > WARN_BEFORE_MS)) return [];
    const cure =
      (newest.get(fullNameOf(key)) ?? key) === key
        ? 'give that a new API key, and revoke this one.'
        : REPLACED_KEY_CURE;
    const advice = `From then on, its requests get 401. "./items key list" names its client: ${cure}`;
    return { name: `api-key/${key.id}`, what: `The API key ${key.id}`, atMs, advice };
  });
}
