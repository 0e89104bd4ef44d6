// The trusted proxies: addresses, ranges and words in TRUST_PROXY.
import { BlockList } from 'node:net';
import { expect, test, vi } from 'vitest';
import { trustedProxies, withoutPorts } from '../../../src/lib/trusted-proxy.ts';

test.each<[entries: string[], trusted: string, others: string]>([
  [[], '', '127.0.0.1 10.0.0.1 ::1 0.0.0.0'],
  [['10.1.2.3'], '10.1.2.3 ::ffff:10.1.2.3 ::ffff:a01:203', '10.1.2.4 ::a01:203 0.0.0.0'],
  [['10.0.0.0/8'], '10.0.0.0 10.255.255.255 ::ffff:10.0.0.1', '11.0.0.0 9.255.255.255'],
  [['10.1.2.3/16'], '10.1.255.1', '10.2.0.0'],
  [['192.0.2.1/32'], '192.0.2.1', '192.0.2.0 192.0.2.2'],
  [['0.0.0.0/0'], '8.8.8.8 ::ffff:8.8.8.8', '2001:db8::1'],
  [['2001:db8::/32'], '2001:db8::1 2001:DB8:ffff::', '2001:db9:: 10.0.0.1'],
  [['::1'], '::1 0:0:0:0:0:0:0:1', '::2 127.0.0.1'],
  [['loopback', '203.0.113.7'], '127.0.0.1 127.8.8.8 ::1 ::ffff:127.0.0.1 203.0.113.7', '10.0.0.1 128.0.0.1 ::2'],
  [['private'], '10.0.0.1 172.16.0.1 172.31.255.255 192.168.1.1 fd00::1 ::ffff:10.0.0.1', '172.15.255.255 172.32.0.0'],
  [['private'], '', '192.169.0.0 127.0.0.1 fe80::1 2001:db8::1'],
])('%j', (entries, trusted, others) => {
  const isTrusted = trustedProxies(entries);
  expect(`${trusted} ${others}`.split(' ').filter(isTrusted).join(' ')).toBe(trusted);
});

test('an invalid address is not trusted', () => {
  const isTrusted = trustedProxies(['private', 'loopback', '10.0.0.0/8']);
  // A closed connection has no remote address.
  const invalid = [undefined, '', 'loopback', 'localhost', '10.0.0', '10.0.0.0/8', 'unix:', ' 10.0.0.1'];
  expect(invalid.filter(isTrusted)).toEqual([]);
});

test('an address is not trusted the second time either', () => {
  expect(['192.0.2.1', '192.0.2.1'].map(trustedProxies(['loopback']))).toEqual([false, false]);
});

test('the answers for a thousand addresses are remembered, and no more', () => {
  const isTrusted = trustedProxies(['loopback']);
  using check = vi.spyOn(BlockList.prototype, 'check');
  expect(isTrusted('::1')).toBe(true);
  for (let n = 1; n < 1_000; n++) isTrusted(`2001:db8::${n}`);
  expect(isTrusted('::1')).toBe(true);
  expect(check).toHaveBeenCalledTimes(1_000);
  expect([isTrusted('2001:db8::1000'), isTrusted('::1')]).toEqual([false, true]);
  expect(check).toHaveBeenCalledTimes(1_002);
});

test.each([
  ['names', ['', 'localhost', 'Loopback', '*']],
  ['wrong addresses', ['10.0.0', '010.0.0.1', '10.0.0.256', 'fe80::1%eth0', '10.0.0.1:80']],
  ['wrong ranges', ['10.0.0.0/33', '10.0.0.0/-1', '10.0.0.0/8/8', '10.0.0.0/8.5', '::/129']],
  ['what would be a prefix of about 0 as a number', ['10.0.0.0/', '10.0.0.0/ ', '10.0.0.0/0x1', '10.0.0.0/1e0']],
])('%s are rejected by name', (_name, entries) => {
  for (const entry of entries) {
    expect(() => trustedProxies(['loopback', entry]), entry).toThrow(/^TRUST_PROXY: .* is not an IP address/);
    expect(() => trustedProxies([entry])).toThrow(entry);
  }
});

test.each([
  ['192.0.2.1:50001, 198.51.100.2:443,10.0.0.1:80', '192.0.2.1, 198.51.100.2, 10.0.0.1'],
  ['[2001:db8::7]:50001, [2001:db8::8]', '2001:db8::7, 2001:db8::8'],
  ['2001:db8::7:443, ::ffff:192.0.2.1', '2001:db8::7:443, ::ffff:192.0.2.1'],
])('X-Forwarded-For: %s has the addresses %s', (sent, addresses) => {
  expect(withoutPorts(sent)).toBe(addresses);
});
