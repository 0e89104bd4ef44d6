// The settings of docker-compose.yml: .env.example lists them, and those of the service reach it.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { settingsSchema } from '../../../src/app/settings.ts';

const read = (path: string): string => readFileSync(join(import.meta.dirname, '../../..', path), 'utf8');
const COMPOSE = read('docker-compose.yml') + read('docker-compose.override.yml');
const INCLUDED = ['shards-1-managed', 'shards-1-small', 'outside'];
const { services } = parse(read('docker-compose.yml'), { merge: true }) as {
  services: Record<'api' | 'archiver', { environment: Record<string, string> }>;
};

/** Variables that a service gets as they are, by a name without a value. */
const passedOn = [...COMPOSE.matchAll(/^ +([A-Z_]+):$/gm)].map(([, name = '']) => [name, ''] as const);
/** Name and default of all variables in the file, except those that people need not know. */
const taken = new Map(
  [
    ...(COMPOSE + INCLUDED.map((name) => read(`ops/compose/${name}.yml`)).join('')).matchAll(
      /(?<!\$)\$\{(\w+):-([^}]*)\}/g,
    ),
  ]
    // A default that is another variable has no value of its own.
    .map(([, name = '', value = '']) => [name, value.startsWith('${') ? '' : value] as const)
    .concat(passedOn),
);
const listed = new Map(
  [...read('.env.example').matchAll(/^#(\w+)=(.*)$/gm)].map(([, name = '', value = '']) => [name, value]),
);

test('.env.example lists every setting, and no other', () => {
  expect([...COMPOSE.matchAll(/(?<!\$)\$\{(?!\w+:[-+])/g)]).toEqual([]);
  expect([...listed.keys()].toSorted()).toEqual([...taken.keys()].toSorted());
});

test('its defaults are those of the compose file or of the service', () => {
  const ofService = settingsSchema.parse({}) as Record<string, string | number | undefined>;
  const defaults = [...taken].map(([name, value]) => [name, value || String(ofService[name] ?? '')]);
  // Any value of HOLD_URL gives the instances a way out, so its default is not offered.
  expect(Object.fromEntries(listed)).toEqual({ ...Object.fromEntries(defaults), ACKS: 'all', HOLD_URL: '' });
});

test('every setting of the service is set by the compose file or taken from .env', () => {
  const given = Object.keys(services.api.environment).map((name) => name.replace(/_FILE$/, ''));
  const missing = Object.keys(settingsSchema.shape).filter((name) => !given.includes(name.replace(/_FILE$/, '')));
  expect(missing).toEqual([
    // Other compose files set them.
    'REDIS_URL',
    'REDIS_CLUSTER',
    // The Redis user of the service has no permission for keys with a prefix.
    'REDIS_KEY_PREFIX',
    // tls/compose.env sets it.
    'REDIS_TLS_CA',
    'TLS',
    // Only the archiver reads it.
    'SEAL_THREADS',
    // Needs a volume of its own, see docs/operations.md.
    'AUDIT_LOG',
    // Belongs to stop_grace_period.
    'SHUTDOWN_GRACE_MS',
  ]);
  expect(services.archiver.environment).toHaveProperty('SEAL_THREADS');
});
