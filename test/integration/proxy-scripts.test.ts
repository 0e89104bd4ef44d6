// The scripts that tell nginx whom to trust, and that keep a handler's network in an update.
import { readFileSync, writeFileSync } from 'node:fs';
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

const docker = `case $* in
  'compose config --environment') cat .env ;;
  'compose config') echo 'name: items' ;;
  'ps --all --filter network=items_outside '*) printf '%s\\n' $MEMBERS ;;
  'network inspect '*' items_outside') echo 172.27.0.0/16 ;;
  *) exit 1 ;;
esac`;

test.each([
  ['only our containers', 'items/push items/api', '', false],
  ['a handler', 'items/push items/handler', '', true],
  ['a container without Compose', 'items/api /', '', true],
  ['a range that PUSH_TARGETS names', 'items/push', 'PUSH_TARGETS=172.27.0.1', true],
  ['a handler that we have left', 'other/handler', '', false],
  ['a handler, if a range is chosen', 'items/push items/handler', 'OUTSIDE_NETWORK=10.2.0', false],
])('an update keeps the old network "outside" with %s: %j, %j: %s', (_what, MEMBERS, line, isKept) => {
  const dir = temporaryFolder('outside');
  writeFileSync(join(dir, '.env'), line);
  const run = () => runWith({ docker }, dir, ['sh', join(ROOT, 'ops/compose/keep-outside.sh')], { MEMBERS }).status;
  expect([run(), run()]).toEqual([0, 0]);
  expect(readFileSync(join(dir, '.env'), 'utf8').match(/^DATA_NETWORK=10\.89\.240$/gm) ?? []).toHaveLength(
    isKept ? 1 : 0,
  );
});
