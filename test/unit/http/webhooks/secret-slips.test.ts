// A secret that was pasted with more than itself is named as the cause: in the warnings about its file, and in the rejection.
import { createHmac } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { doubtsAbout } from '../../../../src/lib/json-file/file-findings.ts';
import { secretLinesIn } from '../../../../src/lib/json-file/secret-file.ts';
import { Recorder } from '../../../../src/features/history/recorder.ts';
import type { Source } from '../../../../src/features/sources/source.ts';
import { NO_HISTORY } from '../../../support/no-history.ts';
import { sourceWith } from '../../../support/sources.ts';
import { type Headers, sharedTestApp } from '../../../support/test-app.ts';

const SECRET = 'whsec_0123456789abcdefXYZ';
const sources = new Map<string, Source>();
const recorder = new Recorder(NO_HISTORY, Date.now);
const recorded = vi.spyOn(recorder, 'rejected');
const service = await sharedTestApp({ sources, history: { recorder, store: NO_HISTORY } });

const signedWith = (secret: string) => ({
  'x-hub-signature-256': `sha256=${createHmac('sha256', secret).update('{}').digest('hex')}`,
});

async function post(file: string, headers: Headers, scheme = 'github') {
  sources.set('one', sourceWith({ verify: { scheme, secretFile: 'secret' } }, file));
  recorded.mockClear();
  const { statusCode, body } = await service.post('{}', headers, '/v1/sources/one');
  return { statusCode, body, detail: recorded.mock.calls[0]?.[2]().detail };
}

test.each([
  [`"${SECRET}" \r\n`, 'quotes'],
  [`'${SECRET}';`, 'quotes'],
  [`\`${SECRET}\``, 'quotes'],
  [`“${SECRET}”`, 'quotes'],
  [`\\"${SECRET}\\"`, 'quotes'],
  [`${SECRET}"`, 'quotes'],
  [`"${SECRET}`, 'quotes'],
  [`<${SECRET}>`, 'brackets'],
  [`${SECRET},`, 'comma'],
  [`${SECRET}\\n`, String.raw`\n at the end`],
  [`-n ${SECRET}`, 'echo'],
  [`\u200b${SECRET}\u200b`, 'invisible'],
  [`STRIPE_SECRET=${SECRET}`, 'the name'],
  [`export HOOK="${SECRET}"`, 'the name'],
  [`webhook_secret: ${SECRET}`, 'the name'],
  [`"signingSecret": "${SECRET}",`, 'the name'],
  ['${STRIPE_SECRET}', 'variable'],
  ['whsec_••••XYZ', 'masked'],
])('%j is named in the warning and the rejection, but not to the sender', async (file, cause) => {
  expect(secretLinesIn(file).doubts).toEqual([{ line: 1, message: expect.stringContaining(cause) }]);
  const { statusCode, body, detail } = await post(file, signedWith(SECRET));
  expect([statusCode, detail]).toEqual([401, expect.stringContaining(cause)]);
  expect(body).not.toContain('secret file');
  expect(detail).not.toContain(SECRET);
});

test('quotes around a password are named, too', async () => {
  const { detail } = await post(`shop:"${SECRET}"`, { authorization: `Basic ${btoa(`shop:${SECRET}`)}` }, 'basic');
  expect(detail).toContain('would be right, but in the secret file the quotes');
});

test('a secret that really has quotes works, and is not blamed for a wrong signature', async () => {
  const quoted = `"${SECRET}"`;
  expect((await post(quoted, signedWith(quoted))).statusCode).toBe(201);
  expect((await post(quoted, signedWith('another'))).detail).toContain('the sender has another secret');
});

test.each([SECRET, 'c2VjcmV0IG9mIGEgKey=', 'token:0123456789abcdef', 'k9;"x!Qz<7,pL#4v$Tb,', `Bearer ${SECRET}`])(
  '%j gets no warning',
  (secret) => expect(secretLinesIn(secret)).toEqual({ secrets: [secret], doubts: [] }),
);

test('the files with headers of a push are examined, and can have spaces', () => {
  const push = { authorizationFile: 'login', headerFiles: { 'x-key': 'key', 'x-other': 'other' } };
  const texts = new Map([
    ['/etc/subscriptions.json', JSON.stringify({ subscriptions: { erp: { push } } })],
    ['/etc/login', `Authorization: Bearer ${SECRET}`],
    ['/etc/key', `# since May\n"${SECRET}"`],
    ['/etc/other', `Token ${SECRET}`],
  ]);
  expect(doubtsAbout({ path: '/etc/subscriptions.json', texts })).toEqual([
    { path: '/etc/login', line: 1, message: expect.stringMatching(/the name .*erp\.push\.authorizationFile/) },
    { path: '/etc/key', line: 2, message: expect.stringMatching(/the quotes .*erp\.push\.headerFiles\.x-key/) },
  ]);
});
