// What `push` and the files that it names can contain, and which addresses an endpoint can have.
import { writeFileSync } from 'node:fs';
import type { LookupFunction } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test, vi } from 'vitest';
import { readTextFile } from '../../../src/lib/json-file/json-file.ts';
import type { Endpoint } from '../../../src/features/push-request/read-endpoints.ts';
import { readSigners } from '../../../src/features/push-request/signers.ts';
import { checkedLookup, checkIfKnown } from '../../../src/push/address-check.ts';
import { mayConnect, reachOf } from '../../../src/features/delivery/endpoint-address.ts';
import { useFakeTime } from '../../support/fake-time.ts';
import { readerOf, endpointOf, endpointsIn, secretOf } from '../../support/push.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const dir = temporaryFolder('receivers');

describe('an address', () => {
  const allow: Endpoint['allow'] = [
    ['10.2.0.0', 16],
    ['127.0.0.0', 8],
    ['169.254.0.0', 16],
    ['fd00::', 8],
  ];
  test.each([
    ['public', '93.184.215.14 2606:2800:21f:cb07:6820:80da:af6b:8b2c 64:ff9b::5db8:d70e'],
    ['private', '10.2.3.4 ::ffff:10.2.3.4'],
    ['refused', '10.3.0.1 192.168.1.1 100.64.0.1 127.0.0.1 ::1 0.0.0.0 :: 224.0.0.1 fe80::1'],
    // Their last four bytes would be a public or a listed IPv4 address.
    ['refused', 'fc00::5db8:d70e fe80::5db8:d70e fc00::a02:304'],
    // Metadata of clouds, also if the range is allowed.
    ['refused', '169.254.169.254 ::ffff:169.254.169.254 64:ff9b::a9fe:a9fe fd00:ec2::254 168.63.129.16'],
    ['refused', 'fd00:ec2::23 fd20:ce::254 FD20:00CE:0::0254 fd00:c1::a9fe:a9fe fd00:c1::169.254.169.254'],
    ['refused', 'fd00:a9fe:a9fe::1 fd00:42::42 fd00:100::100:200'],
  ])('is %s: %s', (expected, addresses) => {
    for (const address of addresses.split(' ')) {
      expect(reachOf(address, { allow, allowsLoopback: false }), address).toBe(expected);
    }
  });

  test.each(['0.0.0.0', '::', '224.0.0.1', '255.255.255.255', 'fe80::1', '100.100.100.200', '192.0.0.192'])(
    '%s is refused even if everything is allowed',
    (address) => {
      const all: Endpoint['allow'] = [
        ['0.0.0.0', 0],
        ['::', 0],
      ];
      expect(reachOf(address, { allow: all, allowsLoopback: true })).toBe('refused');
    },
  );

  const REFUSED = new Error('not allowed');

  test.each(['allowed other', 'other allowed'])('is refused if its name has another one: %s', async (found) => {
    const lookup: LookupFunction = (_name, _options, callback) =>
      callback(
        null,
        found.split(' ').map((address) => ({ address, family: 4 })),
      );
    const checked = promisify(checkedLookup(lookup, (address) => (address === 'allowed' ? null : REFUSED)));
    await expect(checked('a.example', { all: true })).rejects.toThrow('not allowed');
  });

  test('is looked up with all others of its name, also if the connection wants only one', async () => {
    const found = ['first', 'second'].map((address) => ({ address, family: 4 }));
    const lookup: LookupFunction = (_name, { all }, callback) =>
      all ? callback(null, found) : callback(null, 'first', 4);
    const allowing = (...allowed: string[]) =>
      promisify(checkedLookup(lookup, (address) => (allowed.includes(address) ? null : REFUSED)))('a.example', {});
    expect(await allowing('first', 'second')).toBe('first');
    await expect(allowing('first')).rejects.toThrow('not allowed');
  });

  test('is left to the proxy if its lookup never ends', async () => {
    useFakeTime();
    const checked = checkIfKnown('a.example', () => {}).then(() => 'left');
    await vi.advanceTimersByTimeAsync(3_000);
    expect(await Promise.race([checked, Promise.resolve('waiting')])).toBe('left');
  });

  test('on this machine needs an entry and a service that only this machine can reach', () => {
    expect(reachOf('127.0.0.1', { allow, allowsLoopback: true })).toBe('private');
    expect(reachOf('127.0.0.1', { allow: [], allowsLoopback: true })).toBe('refused');
  });

  test.each([
    ['https', '93.184.215.14', true],
    ['http', '93.184.215.14', false],
    ['http', '10.2.3.4', true],
    ['https', '10.3.0.1', false],
  ])('gets contents without encryption only in a listed network: %s to %s', (scheme, address, isAllowed) => {
    expect(mayConnect(address, new URL(`${scheme}://a.example`), { allow, allowsLoopback: false })).toBe(isAllowed);
  });
});

const url = 'https://a.example/hooks';

describe('a mistake', () => {
  const push = { url, secretFile: 'a.secret' };

  test.each([
    ...[
      'https://user:pw@a.example',
      'https://token@a.example',
      'https://a.example?token=x',
      'https://a.example?sig=x',
      'ftp://a.example',
      'a',
    ].map((text) => [{ url: text }, /^subscriptions\.a\.push\.url: must be an https.*urlFile/] as const),
    ...['10.2.0.0/33', 'fd00::/129', 'erp.example'].map(
      (range) => [{ allow: ['fd00::/64', range] }, /^[^\n]*push\.allow\.1: must be an IP address[^\n]*$/] as const,
    ),
    [{ headerFiles: Object.fromEntries(Array.from({ length: 17 }, (_, n) => [`x-${n}`, 'a'])) }, /at most 16/] as const,
    [{ url: undefined }, /needs either url or urlFile/] as const,
    [{ urlFile: 'a.url' }, /needs either url or urlFile/] as const,
    [{ certFile: 'a.crt' }, /needs both certFile and keyFile/] as const,
    [{ headerFiles: { 'Webhook-Id': 'a' } }, /is a header that the service sets/] as const,
    [{ headerFiles: { 'x key': 'a' } }, /must be the name of a header/] as const,
    [{ headerFiles: { Authorization: 'a' }, authorizationFile: 'b' }, /names a header twice/] as const,
    [{ accept: [99] }, /push\.accept\.0/] as const,
  ])('in the file is an error: %j', (entry, message) => {
    expect(() => endpointsIn({ a: { push: { ...push, ...entry } } })).toThrow(message);
  });

  test.each([
    [{ secretFile: 'none' }, /^none: it cannot be read: ENOENT/],
    [{ secretFile: 'word' }, /^word: .* at least 24 random bytes/],
    [{ secretFile: 'mixed' }, /^mixed: .* at least 24 random bytes/],
    [{ secretFile: 'shop.secret' }, /^the source shop has the same secret/],
    [{ secretFile: 'second' }, /^the source shop has the same secret/],
    [{ secretFile: 'third' }, /^the source mail has the same secret/],
    [{ secretFile: 'short' }, /^short: .* at least 24 random bytes/],
    [{ secretFile: 'phrase' }, /^phrase: .* at least 24 random bytes/],
    [{ authorizationFile: 'umlaut' }, /^umlaut: .* in ASCII/],
    [{ secretFile: 'good.secret' }, /^the subscription good has the same/],
    [{ url: undefined, urlFile: 'word' }, /^word: it must contain one https/],
    [{ headerFiles: { 'x-api-key': 'lines' } }, /^lines: it must contain the text of one header/],
    [{ caFile: 'word' }, /^word: it must contain certificates/],
  ])('in a file that it names stops only its subscription, and is not quoted: %j', (entry, mistake) => {
    const sources = {
      open: { verify: 'none' },
      broken: { verify: { scheme: 'github', secretFile: 'none' } },
      mail: { verify: { scheme: 'microsoft-graph', secretFile: 'many' } },
      shop: { verify: { scheme: 'github', secretFile: 'shop.secret' } },
    };
    const files = {
      many: [7, 8, 9].map(secretOf).join('\n'),
      third: secretOf(9),
      'sources.json': JSON.stringify({ sources }),
      'shop.secret': secretOf(2),
      'good.secret': secretOf(3),
      word: 'hunter2',
      second: `${secretOf(4)}\n${secretOf(2)}`,
      short: Buffer.alloc(23, 1).toString('base64'),
      phrase: 'hunter2 is a long phrase, but its bytes are not random',
      umlaut: 'hunter2ü',
      mixed: `${secretOf(4)}\nhunter2`,
      lines: 'hunter2\nhunter3',
    };
    const good = { push: { ...push, secretFile: 'good.secret' } };
    const found = endpointsIn({ good, a: { push: { ...push, ...entry } }, b: {} }, files);
    expect(found.get('good')).toMatchObject({ secrets: [secretOf(3)], concurrency: 10 });
    expect(found.get('a')).toEqual({ mistake: expect.stringMatching(mistake) as string });
    expect(JSON.stringify(found.get('a'))).not.toContain('hunter');
  });
});

test('a parameter that only resembles a secret can be in the address', () => {
  expect(endpointOf({ url: `${url}?author=me&design=2&keyword=x` }).url.search).toBe('?author=me&design=2&keyword=x');
});

test('addresses and headers come from files, with comments and the line ends of Windows', () => {
  const files = {
    'a.url': '# Teams\r\nhttps://me:p%40ss@a.example/invoke?sp=%2Frun&sig=x\r\n',
    'a.key': '#starts-like-a-comment\n',
  };
  const endpoint = endpointOf({ urlFile: 'a.url', headerFiles: { 'X-Api-Key': 'a.key' } }, files);
  expect(endpoint.url.href).toBe('https://a.example/invoke?sp=%2Frun&sig=x');
  expect(endpoint.headers).toEqual({
    authorization: `Basic ${btoa('me:p@ss')}`,
    'x-api-key': '#starts-like-a-comment',
  });
});

test('an endpoint of originals is signed for with the secrets of its own space only, and other endpoints with none', () => {
  const verify = { scheme: 'github', secretFile: 'ours' };
  const sources = { shop: { verify }, store: { space: 'acme', verify: { ...verify, secretFile: 'theirs' } } };
  const files = { 'sources.json': JSON.stringify({ sources }), ours: 'our secret', theirs: 'their secret' };
  expect(endpointOf({ url, as: 'original' }, files).signers).toMatchObject([['shop', { secrets: ['our secret'] }]]);
  const theirs = endpointsIn({ a: { space: 'acme', push: { url, as: 'original', secretFile: 'a.secret' } } }, files);
  expect(theirs.get('a')).toMatchObject({ signers: [['store', { secrets: ['their secret'] }]] });
  expect(endpointOf({ url }, files).signers).toEqual([]);
});

test('sources that verify nothing have no signer, and do not keep the others from theirs', () => {
  const sources = { form: {}, open: { verify: 'none' }, shop: { verify: { scheme: 'github', secretFile: 'ours' } } };
  const files = { 'sources.json': JSON.stringify({ sources }), ours: 'our secret' };
  expect(endpointOf({ url, as: 'original' }, files).signers).toMatchObject([['shop', { secrets: ['our secret'] }]]);
});

test('a mistake in the sources file leaves the secrets as they were; without earlier ones, nothing can be signed', () => {
  const sources = { shop: { verify: { scheme: 'github', secretFile: 'ours' } } };
  const files = { 'sources.json': JSON.stringify({ sources }), ours: 'our secret' };
  const before = readSigners('/etc/sources.json', readerOf(files), null);
  expect(before?.get('shop')).toMatchObject({ secrets: ['our secret'] });
  const path = join(dir, 'sources.json');
  expect(readSigners(path, readTextFile, null)).toEqual(new Map());
  writeFileSync(path, '{"sources":');
  expect(readSigners(path, readTextFile, before)).toBe(before);
  expect(readSigners(path, readTextFile, null)).toBeNull();
});

test('a secret can have just 24 bytes', () => {
  const secret = Buffer.alloc(24, 1).toString('base64');
  expect(endpointOf({ url }, { 'a.secret': secret }).secrets).toEqual([secret]);
});

test.each([
  ['a user without a password', {}, `Basic ${btoa('token:')}`],
  ['authorizationFile before the user', { authorizationFile: 'login' }, 'Bearer abc'],
])('the login is from %s', (_name, more, authorization) => {
  const files = { 'a.url': 'https://token@a.example/', login: 'Bearer abc' };
  expect(endpointOf({ urlFile: 'a.url', ...more }, files).headers).toEqual({ authorization });
});

test('the second secret of a subscription is not for another one either', () => {
  const files = { both: `${secretOf(2)}\n${secretOf(3)}`, second: secretOf(3) };
  const found = endpointsIn(
    { a: { push: { url, secretFile: 'both' } }, b: { push: { url, secretFile: 'second' } } },
    files,
  );
  expect(found.get('b')).toEqual({ mistake: expect.stringMatching(/^the subscription a has the same/) as string });
});

test('a password without a user is a login, and leaves the address', () => {
  const endpoint = endpointOf({ urlFile: 'a.url' }, { 'a.url': 'https://:token@a.example/' });
  expect([endpoint.url.href, endpoint.headers]).toEqual([
    'https://a.example/',
    { authorization: `Basic ${btoa(':token')}` },
  ]);
});
