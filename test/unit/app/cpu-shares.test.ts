// While CPU is short, the parts of a failover must still respond. Otherwise the start of an instance can cost a master.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { ROOT } from '../../../stack/root.ts';

const read = (path: string) => parse(readFileSync(join(ROOT, path), 'utf8'), { merge: true, logLevel: 'error' });
const { services: base } = read('docker-compose.yml');
const deployments = readdirSync(join(ROOT, 'ops/compose')).filter((file) => /^(hosts|shards)-.*\.yml$/.test(file));

test.each(deployments)('with %s, only the parts of a failover get more CPU than the others', (file) => {
  const { services: own } = read(`ops/compose/${file}`);
  const services = Object.keys({ ...base, ...own }).map((name) => ({
    name,
    ...base[own[name]?.extends?.service ?? name],
    ...own[name],
  }));
  const ofFailover = services.filter(({ command }) => /start-(redis|sentinel|cluster-node)\.sh|keeper/.test(command));
  expect(ofFailover).not.toEqual([]);
  const weighted = services.filter((service) => service.cpu_shares > 0);
  expect(weighted.map((service) => [service.name, service.cpu_shares])).toEqual(
    ofFailover.map(({ name }) => [name, 8192]),
  );
});

test('in the chart, they request CPU, which Kubernetes keeps for them, and have no limit', () => {
  const { resources } = read('ops/kubernetes/values.yaml');
  for (const part of ['redis', 'sentinel', 'keeper']) {
    expect([part, resources[part].requests.cpu, resources[part].limits?.cpu]).toEqual([
      part,
      expect.stringMatching(/^[1-9]/),
      undefined,
    ]);
  }
});
