// The scripts that tell nginx whom to trust, and that keep a handler's network in an update.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../stack/root.ts';
import { runWith } from '../support/fake-programs.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

function trustedBy(env: Readonly<Record<string, string>>) {
  const dir = temporaryFolder('trusted');
  const ROUTES = join(dir, 'route');
  writeFileSync(
    ROUTES,
    'Iface\tDestination\tGateway\tFlags\neth1\t000013AC\t00000000\t1\neth0\t00000000\t010012AC\t3\n',
  );
  const { status, stdout } = runWith({}, dir, ['sh', join(ROOT, 'ops/nginx/trusted-proxies.sh')], { ROUTES, ...env });
  return status === 0 ? (stdout.match(/(?<=set_real_ip_from )[^;]+/g) ?? []).join(' ') : 'refused';
}

test.each([
  ['', '127.0.0.1', ''],
  ['loopback', '127.0.0.1', '127.0.0.0/8 ::1/128 172.18.0.1'],
  ['loopback', '0.0.0.0', '127.0.0.0/8 ::1/128'],
  ['10.2.0.1, fd12::/64', '127.0.0.1', '10.2.0.1 fd12::/64'],
  ['10.2.0.1;deny', '127.0.0.1', 'refused'],
])('with TRUST_PROXY=%s and PUBLISH=%s, nginx trusts %j', (TRUST_PROXY, PUBLISH, trusted) => {
  expect(trustedBy({ TRUST_PROXY, PUBLISH })).toBe(trusted);
});
