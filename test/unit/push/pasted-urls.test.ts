// Only the parsers: a misread URL names a host that no test may connect to.
import { expect, test } from 'vitest';
import { proxyIn } from '../../../src/push/proxy.ts';
import { addressOf } from '../../../src/features/setup/definition.ts';
import { endpointOf } from '../../support/push.ts';

test.each(['\u00a0', '\u200b', '\ufeff\u3000\u200e'])('%j around a URL is no part of it', (extra) => {
  for (const href of ['https://a.example/hooks', 'https://a.example:8443']) {
    const url = extra + href + extra;
    const read = [
      endpointOf({ url }).url,
      endpointOf({ urlFile: 'url' }, { url }).url,
      addressOf({ push: { url } }, { url: null }),
    ];
    expect(read.map(String)).toEqual(read.map(() => new URL(href).href));
  }
});

test.each(['OFFICE\\jo:pass', 'jo:12#a', 'jo:12/a', 'jo:?a', 'jo:p@s/s'])(
  'a proxy with the login %s is refused',
  (login) => {
    for (const scheme of ['', 'http://']) expect(proxyIn(`${scheme}${login}@127.0.0.1:3128`)?.url).toBeNull();
  },
);

test('a login with a domain must be encoded, also that of an endpoint', () => {
  expect(proxyIn('http://OFFICE%5Cjo:p@ss@127.0.0.1:3128/')?.url?.host).toBe('127.0.0.1:3128');
  expect(() => endpointOf({ urlFile: 'url' }, { url: 'https://OFFICE\\jo:pass@a.example' })).toThrow(
    'one https:// URL',
  );
});
