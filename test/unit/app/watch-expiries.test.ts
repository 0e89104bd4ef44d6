import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { KeyRecord } from '../../../src/features/auth/key-file.ts';
import {
  authoritiesEndMs,
  chainEndMs,
  expiriesOfKeys,
  expiryFindings,
  tokenEndMs,
} from '../../../src/features/notices/credential-expiry.ts';
import { watchExpiries } from '../../../src/app/watch-expiries.ts';
import { subscriptionOf } from '../../../src/features/setup/definition.ts';
import type { OpenEntry } from '../../../src/features/setup/open-entry.ts';
import { NO_SECRETS } from '../../../src/features/setup/stored-entry.ts';
import { readSubscriptions } from '../../../src/features/delivery/subscription-file.ts';
import { problemsOf, statusLines } from '../../../src/operator/status.ts';
import { certifyIn } from '../../support/certificates.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const DAY_MS = 86_400_000;
const dir = temporaryFolder('expiries');
const soon = certifyIn(dir, 'nginx', undefined, undefined, 13).cert;
const later = certifyIn(dir, 'redis', undefined, undefined, 15).cert;
const tokenWith = (claims: object): string =>
  `Bearer eyJhbGciOiJIUzI1NiJ9.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.a`;
const keyOf = (id: string, client: string, atMs: number | null) =>
  ({ id, client, expiresAt: atMs === null ? null : new Date(atMs).toISOString() }) as KeyRecord;

test('all that expires within two weeks is a problem, whatever else cannot be read', async () => {
  const authorization = tokenWith({ exp: Date.now() / 1_000 + 60 });
  writeFileSync(join(dir, 'token'), `${authorization}\n`);
  writeFileSync(join(dir, 'broken.crt'), soon.replace('MII', 'AAA'));
  const plain = { url: 'https://a.example', as: 'original' };
  const push = {
    ...plain,
    certFile: 'nginx.crt',
    keyFile: 'nginx.key',
    caFile: 'nginx.crt',
    headerFiles: { a: 'token', b: 'missing' },
  };
  const secrets = { ...NO_SECRETS, authorization };
  const subscription = subscriptionOf('crm', { push: plain }, secrets);
  const watch = watchExpiries(
    { TLS: dir, REDIS_TLS_CA: soon, SUBSCRIPTIONS_FILE: join(dir, 'subscriptions.json') },
    {
      keys: () => [keyOf('k1', 'acme', Date.now() + DAY_MS)],
      subscriptionConfigs: () =>
        new Map([...readSubscriptions(JSON.stringify({ subscriptions: { erp: { push } } })), ['crm', subscription]]),
      known: { find: () => ({ subscription, secrets }) as OpenEntry },
    },
  );
  onTestFinished(watch.stop);
  await expect
    .poll(() => watch.problems().map(({ name }) => name))
    .toEqual(['erp/a', 'crm/authorization', 'api-key/k1', 'nginx.crt', 'REDIS_TLS_CA', 'erp/certFile', 'erp/caFile']);
  expect(JSON.stringify(watch.problems())).not.toMatch(/eyJ|acme/);
});

test('a chain ends with its earliest date, and a list of authorities with its latest', () => {
  expect([chainEndMs(later + soon), authoritiesEndMs(soon + later)]).toEqual([chainEndMs(soon), chainEndMs(later)]);
});

test.each(['Bearer opaque', tokenWith({}), tokenWith({ iat: 1e9, exp: 1e9 + 3_600 })])(
  '%s is not watched',
  (header) => {
    expect(tokenEndMs(header)).toBe(Infinity);
  },
);

test('an expired API key is reported for two weeks, unless its client has another', () => {
  const nowMs = Date.parse('2027-03-01T08:00:00Z');
  const days = { replaced: -1, old: -15, near: 14, far: 14.1, locked: -1 };
  const keys = Object.entries(days).map(([id, count]) => keyOf(id, id, nowMs + count * DAY_MS));
  const found = expiryFindings(expiriesOfKeys([...keys, keyOf('new', 'replaced', null)], nowMs), nowMs);
  expect(found.map(({ text }) => text.split('. ')[0])).toEqual([
    'The API key locked expired on 2027-02-28 at 08:00 UTC',
    'The API key near expires on 2027-03-15 at 08:00 UTC',
  ]);
});

test('the overlap of a rotation is a note in "./items status", and no problem', () => {
  const keys = [keyOf('old', 'acme', DAY_MS), keyOf('new', 'acme', null), keyOf('only', 'globex', DAY_MS)];
  const openProblems = expiryFindings(expiriesOfKeys(keys, 0), 0);
  const snapshot = { openProblems, instances: [], processes: [], sets: [], subscriptions: [] } as never;
  expect(problemsOf(snapshot)).toEqual([expect.stringMatching(/^The API key only expires/)]);
  expect(statusLines(snapshot)).toContainEqual(expect.stringMatching(/^Note: The API key old expires/));
});
