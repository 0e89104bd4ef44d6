// `npm run check-files`: every mistake and warning at once.
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runKeyCommand } from '../../../src/access/key-command.ts';
import { runCheckCommand } from '../../../src/check/check-command.ts';
import { ROOT } from '../../../stack/root.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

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
    'sources.json:2: sources.erp: has the unknown member "dedupkey"; did you mean "dedupKey"?',
    'sources.json:3: it is not valid JSON: a comma is missing after line 2',
    expect.stringMatching(/^sources\.json:3: sources\.form\.verify\.secretFile: .* only comments/),
    'sources.json:4: sources.shop.timeout: must be a text in double quotes',
    'sources.json:5: sources.shop.verify.secretFile: there is no file gone.secret; create or restore it',
    'subscriptions.json:2: subscriptions.billing.leaseSeconds: must be a number, without quotes',
    expect.stringMatching(/^subscriptions\.json:4: subscriptions\.crm\.push: short\.secret: .*openssl rand/),
    '8 mistakes and 0 warnings in api-keys.json, sources.json, subscriptions.json.',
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
      /^subscriptions\.json:3: warning: .*\/id: has too many digits/,
      /^subscriptions\.json:4: warning: subscriptions\.copied: is also in line 3/,
      /^subscriptions\.json:4: warning: .*\/type: has a space at one end/,
      /^subscriptions\.json:4: warning: .*\/city: has a letter that is not UTF-8/,
      /^api-keys\.json\.txt: warning: this file is not read; the service reads api-keys\.json/,
      /^0 mistakes and 8 warnings/,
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
  expect(check('keys', '--strict')).toEqual({ lines: [expect.stringMatching(/^0 mistakes and 0 warn/)], exitCode: 0 });
  runKeyCommand(['create', '--client', 'old', '--expires-days', '1'], new Date(0), shell);
  runKeyCommand(['create', '--client', 'worker', '--subscriptions', 'biling'], new Date(), shell);
  expect(check().lines.join('\n')).toMatch(
    /has expired; revoke it\n.*no subscription "biling"; did you mean "billing"/,
  );
});

test('a folder without the files is no success', () => {
  expect(project({}).check()).toEqual({ lines: [expect.stringMatching(/^There is none of/)], exitCode: 2 });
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
    const options = { cwd: shell.cwd, env: { [setting]: 'keys/other.json' }, encoding: 'utf8' } as const;
    const run = (...args: string[]) => spawnSync(process.execPath, [join(ROOT, 'src/check/main.ts'), ...args], options);
    expect(run()).toMatchObject({
      status: 1,
      stdout: expect.stringContaining('other.json:1: it is not valid') as string,
    });
    expect(run('keys').status).toBe(0);
  },
);
