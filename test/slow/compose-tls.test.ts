// Compose with certificates: all connections between clients, nginx and Redis are encrypted.
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, setDefaultCACertificates } from 'node:tls';
import { expect, test } from 'vitest';
import { caOf, makeCertificates } from '../../stack/certificates.ts';
import { composeStack, defineStack } from '../support/compose.ts';
import { statusOfPost } from '../support/http-load.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const dir = temporaryFolder('compose-tls');
makeCertificates(dir);
// For fetch.
setDefaultCACertificates([caOf(dir)]);
const stack = await composeStack({ tlsDir: dir });

/** The fingerprint of the certificate for a new connection to nginx. Checks that the authority has signed it. */
async function servedCertificate(): Promise<string | undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<string | undefined>();
  const socket = connect({ host: '127.0.0.1', port: Number(new URL(stack.url).port) }, () => {
    resolve(socket.getPeerX509Certificate()?.fingerprint256);
    socket.end();
  }).on('error', reject);
  return promise;
}

test('a new certificate of nginx is served after the next "up", in the same container', async () => {
  expect(await statusOfPost(stack.url, 'once')).toBe(201);
  const [before, [nginx]] = [await servedCertificate(), await stack.containers('nginx')];
  rmSync(join(dir, 'nginx.crt'));
  makeCertificates(dir);
  await stack.compose('up', '--wait');
  await expect.poll(servedCertificate).not.toBe(before);
  expect((await stack.containers('nginx')).map(({ id }) => id)).toEqual([nginx?.id]);
  // The connection to the old worker can close while it is used.
  await expect.poll(() => statusOfPost(stack.url, 'once')).toBe(409);
});

test('without its certificates, it starts only with TLS=off', async () => {
  for (const file of readdirSync(dir)) rmSync(join(dir, file));
  await expect(stack.compose('up', '--wait')).rejects.toThrow(`service "secrets" didn't complete successfully`);
  expect(await stack.compose('logs', 'secrets')).toContain('set TLS=off');
  const nginxAlone = stack.compose('run', '--rm', '--no-deps', '-T', 'nginx', 'sh', '/ops/nginx/start.sh', '-t');
  await expect(nginxAlone).rejects.toThrow('had TLS');
  await stack.shell('TLS=off docker compose up --wait');
  const url = `http://${await stack.compose('port', 'nginx', '8080')}`;
  await expect.poll(() => statusOfPost(url, 'once')).toBe(409);
});

test.each([
  ['certificates that would not be used', ['nginx.crt'], 'nginx.crt is there, but TLS would stay off'],
  ['a missing certificate', ['compose.env', 'ca.crt'], 'redis.crt is missing'],
])('%s keep everything from starting, and the reason is logged', async (_, files, reason) => {
  const tlsDir = temporaryFolder('incomplete');
  for (const file of files) writeFileSync(join(tlsDir, file), 'TLS=/run/secrets\n');
  const bare = await defineStack({ tlsDir });
  const start = bare.compose('up', '--wait', 'redis-1');
  await expect(start).rejects.toThrow(`service "secrets" didn't complete successfully`);
  expect(await bare.compose('logs', 'secrets')).toContain(reason);
});
