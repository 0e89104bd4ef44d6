// The certificate script: it creates missing files and keeps existing ones.
import { execFileSync, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { makeCertificates } from '../../stack/certificates.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const SCRIPT = join(import.meta.dirname, '../../ops/tls/make-certificates.sh');
const FILES = ['ca.crt', 'ca.key', 'nginx.crt', 'nginx.key', 'redis.crt', 'redis.key'];

function made() {
  const dir = temporaryFolder('certificates');
  makeCertificates(dir);
  const path = (file: string) => join(dir, file);
  return {
    dir,
    again: (...names: string[]) => makeCertificates(dir, ...names),
    lose: (file: string) => truncateSync(path(file)),
    certificate: (name: string) => new X509Certificate(readFileSync(path(`${name}.crt`))),
    contents: () => Object.fromEntries(FILES.map((file) => [file, readFileSync(path(file), 'utf8')])),
  };
}

test('a second run changes nothing', () => {
  const { again, contents } = made();
  const before = contents();
  again();
  expect(contents()).toEqual(before);
});

test('a lost certificate is created again by the same authority, with new names if given', () => {
  const { again, lose, certificate, contents } = made();
  const before = contents();
  lose('nginx.crt');
  again('items.example');
  const after = contents();
  expect(FILES.filter((file) => after[file] !== before[file])).toEqual(['nginx.crt', 'nginx.key']);
  expect(certificate('nginx').checkHost('items.example')).toBe('items.example');
  expect(certificate('nginx').verify(certificate('ca').publicKey)).toBe(true);
});

test('--renew replaces the certificates of the script, never your own, and names the files', () => {
  const { dir, contents } = made();
  const own = 'req -x509 -newkey rsa:2048 -nodes -subj /CN=own -keyout nginx.key -out nginx.crt';
  execFileSync('openssl', own.split(' '), { cwd: dir, stdio: 'ignore' });
  const before = contents();
  const output = execFileSync('sh', [SCRIPT, '--renew', dir], { encoding: 'utf8' });
  const after = contents();
  expect(FILES.filter((file) => after[file] !== before[file])).toEqual(['redis.crt', 'redis.key']);
  expect(output).toContain(`kept your own ${dir}/nginx.crt`);
  expect(output).toContain(`wrote ${dir}/redis.crt and ${dir}/redis.key`);
});

test('writes nothing to tls if Compose reads another folder', () => {
  const cwd = temporaryFolder('project');
  writeFileSync(join(cwd, '.env'), 'TLS_DIR=./certificates\n');
  const { status, stderr } = spawnSync('sh', [SCRIPT, 'tls'], { cwd, encoding: 'utf8' });
  expect(stderr).toContain('TLS_DIR in .env is ./certificates');
  expect([status, existsSync(join(cwd, 'tls'))]).toEqual([1, false]);
  writeFileSync(join(cwd, '.env'), 'TLS_DIR=./certificates\nTLS_DIR=./tls\n');
  mkdirSync(join(cwd, 'tls'));
  expect(spawnSync('sh', [SCRIPT, 'tls'], { cwd }).status).toBe(0);
});

test('another authority replaces all of them', () => {
  const { again, lose, certificate, contents } = made();
  const before = contents();
  lose('ca.crt');
  again();
  const after = contents();
  expect(FILES.filter((file) => after[file] === before[file])).toEqual([]);
  for (const name of ['nginx', 'redis']) {
    expect(certificate(name).verify(certificate('ca').publicKey), name).toBe(true);
  }
});

test('the certificate of Redis is valid for all nodes of SHARDS=3, by name and by address', () => {
  const redis = made().certificate('redis');
  const compose = readFileSync(join(import.meta.dirname, '../../ops/compose/shards-3.yml'), 'utf8');
  const addresses = [...compose.matchAll(/ipv4_address: '\$\{DATA_NETWORK:-([\d.]+)\}([\d.]+)'/g)];
  expect(addresses.map(([, network, node]) => redis.checkIP(`${network}${node}`))).not.toContain(undefined);
  const names = [...compose.matchAll(/hostname: (\S+)/g)].map(([, name = '']) => name);
  expect(names).toHaveLength(9);
  expect(names.map((name) => redis.checkHost(name))).toEqual(names);
});

test('an authority outlives nine certificates, so clients keep trusting new ones', () => {
  const { certificate } = made();
  expect(daysOf(certificate('redis'))).toBe(365);
  expect(daysOf(certificate('ca'))).toBe(3_650);
});

const daysOf = ({ validFromDate, validToDate }: X509Certificate): number =>
  Math.round((validToDate.getTime() - validFromDate.getTime()) / 86_400_000);
