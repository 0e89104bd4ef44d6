// `npm run check-files`: every mistake and warning at once.
import { spawnSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runKeyCommand } from '../../src/operator/keys/key-command.ts';
import { runCheckCommand, runWithLookups } from '../../src/operator/check/check-command.ts';
import { ROOT } from '../../stack/root.ts';
import { COMPILE_CACHE } from '../support/compile-cache.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const SECRET = 'bWFkZS11cC1zZWNyZXQtZm9yLXRoZXNlLXRlc3Rz';

/** A project with these files in its folder `keys`. Paths in the output are without that folder. */
function project(files: Readonly<Record<string, string>>) {
  const shell = { cwd: temporaryFolder('check'), env: {} };
  const folder = join(shell.cwd, 'keys');
  mkdirSync(folder);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const check = (...args: string[]) => {
    const { text, exitCode } = runCheckCommand(args, Date.now(), shell);
    return { lines: text.replaceAll(`${folder}/`, '').split('\n'), exitCode };
  };
  return { shell, folder, check };
}

test('all mistakes of all files are listed at once, with line and cure', () => {
  const { check } = project({
    'api-keys.json': '{\n"version": 1,\n"keys": [}',
    'sources.json': `{ "sources": {
      "erp": { "verify": "none", "dedupkey": "body:/id" }
      "form": { "verify": { "scheme": "basic", "secretFile": "comment.secret" } },
      "shop": { "timeout": 5,
        "verify": { "scheme": "stripe", "secretFile": "gone.secret" } },
    } }`,
    'subscriptions.json': `{ "subscriptions": {
      "billing": { "leaseSeconds": "30" },
      "crm": {
        "push": { "url": "https://crm.example/hooks", "secretFile": "short.secret" } }
    } }`,
    'comment.secret': '# hunter2 was here',
    'short.secret': 'hunter2',
  });
  const { lines, exitCode } = check();
  expect(lines).toEqual([
    expect.stringMatching(/^api-keys\.json:3: it is not valid JSON: /),
    'sources.json:2: sources.erp: has the unknown field "dedupkey"; did you mean "dedupKey"?',
    'sources.json:3: it is not valid JSON: a comma is missing after line 2',
    expect.stringMatching(/^sources\.json:3: sources\.form\.verify\.secretFile: .* only comments/),
    'sources.json:4: sources.shop.timeout: must be a text in double quotes',
    'sources.json:5: sources.shop.verify.secretFile: there is no file gone.secret; create or restore it',
    'subscriptions.json:2: subscriptions.billing.leaseSeconds: must be a number, without quotes',
    expect.stringMatching(/^subscriptions\.json:4: subscriptions\.crm\.push: short\.secret: .*openssl rand/),
    '8 errors and 0 warnings in api-keys.json, sources.json, subscriptions.json.',
  ]);
  expect(lines.join()).not.toContain('hunter2');
  expect(exitCode).toBe(1);
});

test('what is doubtful gets a warning, which fails only a strict check', () => {
  const { check } = project({
    'sources.json': `{ "sources": {
      "payments": { "verify": { "scheme": "stripe", "secretFile": "stripe.secret" } },
      "open": {}
    } }`,
    'subscriptions.json': `{ "subscriptions": {
      "billing": { "sources": ["payment"] },
      "copied": { "where": { "/id": 12345678901234567891 } },
      "copied": { "where": { "/type": "paid ", "/city": "K\uFFFDln" } }
    } }`,
    'stripe.secret': `${SECRET}\n#${SECRET}`,
    'api-keys.json.txt': '',
  });
  const { lines, exitCode } = check();
  expect(lines).toEqual(
    [
      /^sources\.json:3: warning: sources\.open: everybody can post/,
      /^stripe\.secret:2: warning: this line counts as a comment/,
      /^subscriptions\.json:2: warning: .* no source or client "payment"; did you mean "payments"\?/,
      /^subscriptions\.json:4: warning: subscriptions\.copied: is also in line 3/,
      /^subscriptions\.json:4: warning: .*\/type: has a space at one end/,
      /^subscriptions\.json:4: warning: .*\/city: has a letter that is not UTF-8/,
      /^api-keys\.json\.txt: warning: this file is not read; the service reads api-keys\.json/,
      /^0 errors and 7 warnings/,
    ].map((line): unknown => expect.stringMatching(line)),
  );
  expect([exitCode, check('--strict').exitCode]).toEqual([0, 1]);
});

test('the files can name each other, and their schemas', () => {
  const { shell, folder, check } = project({
    'sources.json': '{ "$schema": "./sources.schema.json", "sources": { "shop": {} } }',
    'subscriptions.json': '{ "subscriptions": { "billing": { "sources": ["shop", "acme", "anonymous"] } } }',
  });
  runKeyCommand(['create', '--client', 'acme', '--subscriptions', 'billing'], new Date(), shell);
  expect(check('--schemas').lines).toContain('  sources.json        "$schema": "./sources.schema.json",');
  expect(JSON.parse(readFileSync(join(folder, 'sources.schema.json'), 'utf8'))).toHaveProperty('properties.sources');
  expect(check('keys', '--strict')).toEqual({ lines: [expect.stringMatching(/^0 errors and 0 warn/)], exitCode: 0 });
  runKeyCommand(['create', '--client', 'old', '--expires-days', '1'], new Date(0), shell);
  runKeyCommand(['create', '--client', 'worker', '--subscriptions', 'biling'], new Date(), shell);
  expect(check().lines.join('\n')).toMatch(
    /has expired; revoke it\n.*no subscription "biling"; did you mean "billing"/,
  );
});

test('a name that can be configured in the console gets a warning only if it looks misspelled', () => {
  const { shell, check } = project({
    'subscriptions.json': '{ "subscriptions": { "billing": { "sources": ["stripe"] } } }',
  });
  runKeyCommand(['setup'], new Date(), shell);
  runKeyCommand(['create', '--client', 'worker', '--subscriptions', 'warehouse,biling'], new Date(), shell);
  expect(check().lines).toEqual([
    expect.stringMatching(/no subscription "biling"; unless it is configured in the console or API, did you mean/),
    expect.stringMatching(/^0 errors and 1 warning/),
  ]);
});

test('the clients of a source need API keys, and so a source without verify', () => {
  const sources = { orders: { clients: ['acne'] }, open: { verify: 'none', clients: ['acme'] } };
  const { shell, check } = project({ 'sources.json': JSON.stringify({ sources }) });
  runKeyCommand(['create', '--client', 'acme'], new Date(), shell);
  expect(check().lines.join('\n')).toMatch(
    /open\.clients: cannot be used with verify[^]*no client "acne"; did you mean "acme"/,
  );
});

test('a folder without the files is no success', () => {
  expect(project({}).check()).toEqual({ lines: [expect.stringMatching(/^There is none of/)], exitCode: 2 });
});

test('a folder that does not exist is no success, and one with only a misnamed file says so', () => {
  const { check } = project({ 'sources.json.txt': '' });
  expect(check('nowhere')).toEqual({ lines: [expect.stringMatching(/^There is none of/)], exitCode: 2 });
  expect(check().lines[0]).toMatch(/^sources\.json\.txt: warning: this file is not read/);
});

test('a key gets no warning about its subscriptions while those cannot be read', () => {
  const { shell, check } = project({ 'subscriptions.json': '{' });
  runKeyCommand(['create', '--client', 'worker', '--subscriptions', 'billing'], new Date(), shell);
  expect(check().lines.at(-1)).toMatch(/^1 error and 0 warnings/);
});

test.each([
  ['an unknown option', ['--strikt'], 'Unknown option'],
  ['a folder that cannot be made', ['keys/sources.json/schemas', '--schemas'], 'ENOTDIR'],
])('the command ends with 2 for %s, and says why as an error', (_name, args, text) => {
  const { cwd } = project({ 'sources.json': '' }).shell;
  const ended = spawnSync(process.execPath, [join(ROOT, 'src/operator/check/main.ts'), ...args], {
    cwd,
    env: COMPILE_CACHE,
    encoding: 'utf8',
  });
  expect([ended.status, ended.stdout, ended.stderr]).toEqual([2, '', expect.stringContaining(text)]);
});

test('a push of original requests is checked like any other', () => {
  const subscriptions = `{ "subscriptions": {
    "crm": { "push": { "url": "https://crm.example/hooks", "as": "original", "secretFile": "crm.secret" } }
  } }`;
  const valid = project({ 'subscriptions.json': subscriptions, 'crm.secret': SECRET }).check();
  expect(valid.exitCode).toBe(0);
  const invalid = project({ 'subscriptions.json': subscriptions, 'crm.secret': 'hunter2' }).check();
  expect(invalid.lines[0]).toMatch(/^subscriptions\.json:2: subscriptions\.crm\.push: crm\.secret: /);
});

test('a filter that cannot match gets the warning of the service', () => {
  const subscriptions = '{ "subscriptions": {\n "billing": { "where": { "/type": "invoice.*" } } } }';
  const { lines } = project({ 'subscriptions.json': subscriptions }).check();
  expect(lines[0]).toMatch(/^subscriptions\.json:2: .*billing: where "\/type": the \* in "invoice\.\*" stands only/);
});

test.each(['API_KEYS_FILE', 'SOURCES_FILE', 'SUBSCRIPTIONS_FILE'])(
  'the command checks the file in %s and fails for its mistake, unless it is given a folder',
  (setting) => {
    const { shell } = project({ 'sources.json': '{ "sources": {} }', 'other.json': '{' });
    const options = {
      cwd: shell.cwd,
      env: { ...COMPILE_CACHE, [setting]: 'keys/other.json' },
      encoding: 'utf8',
    } as const;
    const run = (...args: string[]) =>
      spawnSync(process.execPath, [join(ROOT, 'src/operator/check/main.ts'), ...args], options);
    expect(run()).toMatchObject({
      status: 1,
      stdout: expect.stringContaining('other.json:1: it is not valid') as string,
    });
    expect(run('keys').status).toBe(0);
  },
);

const sourcesWith = (sources: object) => ({ 'sources.json': JSON.stringify({ sources }) });
const billingWith = (billing: object) => ({ 'subscriptions.json': JSON.stringify({ subscriptions: { billing } }) });
const GITHUB = { verify: { scheme: 'github', secretFile: 'a.secret' } };
const PUSH = { url: 'https://crm.example/hooks', secretFile: 'a.secret' };
const publicKey = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' }).toString();
const SIGNATURE = { header: 'x-signature', encoding: 'hex', secretFile: 'a.secret' };

test.each<[string, Record<string, string>, RegExp[]]>([
  [
    'a short secret of a source',
    { ...sourcesWith({ code: GITHUB }), 'a.secret': 'short' },
    [/warning: sources\.code: its secret can be guessed/],
  ],
  [
    'a secret that a sender and an endpoint share',
    { ...sourcesWith({ code: GITHUB }), ...billingWith({ push: PUSH }) },
    [/billing\.push: the source code has the same secret/],
  ],
  [
    'each missing file of an endpoint',
    billingWith({ push: { ...PUSH, authorizationFile: 'login', headerFiles: { 'x-key': 'key' } } }),
    [/billing\.push: key: there is no file/, /push\.authorizationFile: there is no file login/],
  ],
  [
    'a missing file of a header beside another mistake',
    billingWith({ push: { ...PUSH, concurrency: 0, headerFiles: { 'x-key': 'key' } } }),
    [/push\.concurrency: must be at least 1/, /headerFiles\.x-key: there is no file key/],
  ],
  [
    'no unknown source while the sources cannot be read',
    { 'sources.json': '{', ...billingWith({ sources: ['shop'] }) },
    [/^sources\.json:1: it is not valid JSON/],
  ],
  [
    'no unknown client while the keys cannot be read',
    { 'api-keys.json': '{', ...billingWith({ sources: ['shop'] }) },
    [/^api-keys\.json:1: it is not valid JSON/],
  ],
  [
    'no unknown source while the sources are a list',
    { ...sourcesWith([]), ...billingWith({ sources: ['shop'] }) },
    [/^sources\.json:1: sources: /],
  ],
  [
    'an entry that is null',
    { 'subscriptions.json': '{ "subscriptions": { "billing": null } }' },
    [/^subscriptions\.json:1: subscriptions\.billing: /],
  ],
  [
    'an order key with several values',
    billingWith({ orderKey: '/lines/*/id' }),
    [/warning: .*only the first one counts/],
  ],
  [
    'an unknown source beside a mistake',
    billingWith({ sources: ['shop'], leaseSeconds: 0 }),
    [/billing\.leaseSeconds: /, /warning: .*no source or client "shop"; add it/],
  ],
  [
    'an empty name of a file only once',
    sourcesWith({ code: { verify: { scheme: 'github', secretFile: '' } } }),
    [/sources\.code\.verify\.secretFile: /],
  ],
  [
    'nothing in a public key',
    { ...sourcesWith({ code: { verify: { scheme: 'public-key', ...SIGNATURE } } }), 'a.secret': publicKey },
    [],
  ],
  [
    'nothing in spaces that are sent or signed',
    sourcesWith({
      code: { response: 'OK\n', verify: { scheme: 'hmac', ...SIGNATURE, prefix: 'HMAC ', signs: '{body}\n' } },
    }),
    [],
  ],
  ['nothing in a copy beside the right file', { ...sourcesWith({}), 'sources.json.txt': '' }, []],
  [
    'a file with a misspelled name',
    { ...sourcesWith({}), 'subscription.yaml': '', 'other.json': '' },
    [/^subscription\.yaml: warning: this file is not read/],
  ],
])('the check finds %s', (_name, files, expected) => {
  const { lines } = project({ 'a.secret': SECRET, ...files }).check();
  expect(lines.slice(0, -1)).toEqual(expected.map((line): unknown => expect.stringMatching(line)));
});

test('mistakes are in the order of their lines, also beyond the ninth', () => {
  const text = `{ "sources": {\n"a": { "timeout": 1 },${'\n'.repeat(8)}"b": { "timeout": 1 } } }`;
  const { lines } = project({ 'sources.json': text }).check();
  expect(lines.slice(0, -1).map((line) => line.split(':')[1])).toEqual(['2', '10']);
});

test('a mistake has the line of the entry that counts, also if names have dots or come twice', () => {
  const text = '{ "sources": {\n"a": {},\n"a.b": {},\n"a.b": {\n"dedupkey": "body" } } }';
  expect(project({ 'sources.json': text }).check().lines[0]).toMatch(
    /^sources\.json:5: sources\.a\.b: has the unknown/,
  );
});

test.each([
  [['--help'], 0, 'Exit codes'],
  [['--strikt'], 2, 'Unknown option'],
  [['keys', 'other'], 2, 'Exit codes'],
  [['keys/sources.json'], 2, 'is a file'],
])('the arguments %j end with %i', (args, exitCode, text) => {
  const ended = project(sourcesWith({})).check(...args);
  expect([ended.exitCode, ended.lines.join()]).toEqual([exitCode, expect.stringContaining(text)]);
});

test('schemas can be written into a new folder', () => {
  const { shell, check } = project({});
  expect(check('new/keys', '--schemas').exitCode).toBe(0);
  expect(existsSync(join(shell.cwd, 'new/keys/api-keys.schema.json'))).toBe(true);
});

test('a space at the end of a prefix gets no warning, also in a list', () => {
  const subscriptions =
    '{ "subscriptions": { "billing": { "where": { "/title": { "prefix": ["Order ", "Re: "] } } } } }';
  expect(project({ 'subscriptions.json': subscriptions }).check('--strict').exitCode).toBe(0);
});

const pushTo = (push: object) => ({
  ...billingWith({ push: { secretFile: 'a.secret', ...push } }),
  'a.secret': SECRET,
});

test.each([
  ['http://localhost:3000', [], /add "127.0.0.1" and "::1" to "allow"/],
  ['https://app.localhost.', ['10.0.0.0/8'], /this machine/],
  ['http://127.0.0.1:3000', [], /add "127.0.0.1" to "allow"/],
  ['https://[fd12::1]', ['10.0.0.0/8'], /add "fd12::1" to "allow"/],
  ['https://10.3.0.1', ['10.2.0.0/16'], /add "10.3.0.1" to "allow"/],
  ['http://erp.example', [], /use https:/],
  ['http://93.184.216.34', ['10.0.0.0/8'], /without https:/],
  ['https://169.254.1.1', ['169.254.0.0/16'], /nothing is ever pushed/],
  ['http://0.0.0.0:3000', ['0.0.0.0'], /nothing is ever pushed/],
])('a push to %s that allows %j is a mistake, also from a file', (url, allow, cure) => {
  for (const address of [{ url }, { urlFile: 'url' }]) {
    const { lines, exitCode } = project({ ...pushTo({ ...address, allow }), url: `${url}/a-secret-path` }).check();
    expect([exitCode, lines.length]).toEqual([1, 2]);
    expect(lines[0]).toMatch(/^subscriptions\.json:1: subscriptions\.billing\.push: /);
    expect(lines[0]).toMatch(cure);
    expect(lines[0]).not.toContain('a-secret-path');
  }
});

test.each([
  ['http://localhost:3000', ['127.0.0.1'], ['127.0.0.1'], null],
  ['http://localhost:3000', ['127.0.0.1'], ['127.0.0.1', '::1'], '::1'],
  ['https://erp.example', [], ['93.184.216.34'], null],
  ['https://erp.example', [], ['93.184.216.34', '10.2.0.7'], '10.2.0.7'],
  ['http://erp.example', ['10.2.0.0/16'], ['10.2.0.7'], null],
  ['http://erp.example', ['10.2.0.0/16'], ['93.184.216.34'], '93.184.216.34'],
  ['http://erp', ['10.2.0.0/16'], [], null],
  ['http://10.2.0.7', ['10.2.0.0/16'], ['10.3.0.1'], null],
])(
  'a push to %s that allows %j, with the addresses %j, gets a warning about %s',
  async (url, allow, found, refused) => {
    const { shell } = project(pushTo({ url, allow }));
    const { text, exitCode } = await runWithLookups([], Date.now(), shell, (_name, _options, callback) =>
      found.length === 0
        ? callback(new Error('ENOTFOUND'), '')
        : callback(
            null,
            found.map((address) => ({ address, family: 0 })),
          ),
    );
    const warned = [...text.matchAll(/warning: subscriptions\.billing\.push: .* resolves to (\S+) here/g)];
    expect([exitCode, warned.map(([, address]) => address)]).toEqual([0, refused === null ? [] : [refused]]);
  },
);

test.each([
  ['original', /^0 errors and 0 warnings/],
  ['item', /billing\.push\.secretFile: is missing/],
])('a push as %s without a secret of its own gives %s', (as, line) => {
  expect(project(pushTo({ url: PUSH.url, as, secretFile: undefined })).check().lines[0]).toMatch(line);
});

test('the wrong kind of secret, and what was copied along with a URL, get warnings', () => {
  const { lines } = project({
    'sources.json': '{"sources":{"pay":{"verify":{"scheme":"stripe","secretFile":"pay.secret"}}}}',
    'pay.secret': 'we_1MadeUp7Qk2Vb9Xw4Zr8LnAbC',
    'subscriptions.json': JSON.stringify({
      subscriptions: {
        crm: { push: { as: 'original', url: 'https://crm.example/hooks,' } },
        erp: { push: { as: 'original', urlFile: 'erp.url' } },
      },
    }),
    'erp.url': 'https://erp.example/hooks/****\n',
  }).check();
  expect(lines.join('\n')).toMatch(/sources\.pay: a secret looks like the id of the webhook/);
  expect(lines.join('\n')).toMatch(/subscriptions\.crm\.push\.url: ends with a quote/);
  expect(lines.join('\n')).toMatch(/erp\.url: warning: the URL looks masked/);
});
