// The OpenAPI document: up to date, valid, and with every route.
import { readFileSync } from 'node:fs';
import { createConfig, lintFromString } from '@redocly/openapi-core';
import { describe, expect, test } from 'vitest';
import { openApiDocument } from '../../../docs/openapi/document.ts';
import { PROBLEMS } from '../../../src/http/server/response/problems.ts';
import { sharedTestApp } from '../../support/test-app.ts';

const ROOT = new URL('../../../', import.meta.url);
const { version } = JSON.parse(readFileSync(new URL('package.json', ROOT), 'utf8')) as { version: string };
const document = openApiDocument(version);
const service = await sharedTestApp();

/** Files of pages and views of the console, which are not part of the API. */
const PARTS_OF_PAGES = /^GET \/(docs\/|manual\/|assets\/|console)/;

test('docs/openapi.json is up to date ("npm run docs" updates it)', async () => {
  await expect(`${JSON.stringify(document, null, 2)}\n`).toMatchFileSnapshot('../../../docs/openapi.json');
});

test('/openapi.json returns it', async () => {
  const answer = await service.get('/openapi.json');
  expect(answer.headers['content-type']).toBe('application/json; charset=utf-8');
  expect(answer.json()).toMatchObject({ openapi: document.openapi, info: { version } });
});

test('/docs and its files refer to no other host', async () => {
  const page = await service.get('/docs');
  expect(page.headers['content-type']).toBe('text/html; charset=utf-8');
  const parts = [...page.body.matchAll(/<(?:script src|link rel="stylesheet" href)="([^"]+)"/g)].map(
    ([, url]) => url ?? '',
  );
  expect(parts).toHaveLength(4);
  for (const url of parts) {
    expect(url).toMatch(/^\.\/docs\//);
    expect((await service.get(url.slice(1))).statusCode, url).toBe(200);
  }
  expect(page.headers['content-security-policy']).toMatch(/^default-src 'none';/);
  expect(page.headers['content-security-policy']).not.toMatch(/\*|https?:|unsafe/);
});

const lint = async (source: string): Promise<string[]> => {
  // No operation uses the two responses for unknown paths and methods.
  const config = await createConfig({ extends: ['recommended-strict'], rules: { 'no-unused-components': 'off' } });
  const problems = await lintFromString({ source, absoluteRef: 'openapi.json', config });
  return problems.map(({ ruleId, message, location }) => `${ruleId} ${location[0]?.pointer}: ${message}`);
};

test('the linter finds no mistakes', async () => {
  expect(await lint(JSON.stringify(document))).toEqual([]);
});

describe('it names', () => {
  test('every route and method of the service, and no other', async () => {
    const addresses = addressesOf(service.app.printRoutes({ commonPrefix: false }));
    const served = (await Promise.all(addresses.map(operationsAt))).flat();
    const documented = Object.entries(document.paths ?? {}).flatMap(([path, operations]) =>
      Object.keys(operations).map((method) => `${method.toUpperCase()} ${path}`),
    );
    expect(served).toContain('GET /v1/items/{id}');
    expect(served.filter((route) => !PARTS_OF_PAGES.test(route)).toSorted()).toEqual(documented.toSorted());
  });

  test('every problem', () => {
    const responses = Object.values(document.components?.responses ?? {}) as { description: string }[];
    const named = responses.flatMap(({ description }) =>
      description.split('\n\n').map((line) => line.split('`')[1] ?? ''),
    );
    expect([...new Set(named)].toSorted()).toEqual(Object.keys(PROBLEMS).toSorted());
  });
});

/** The routes from Fastify's tree, which indents each level by four characters. */
function addressesOf(drawing: string): string[] {
  const parts: string[] = [];
  return drawing.split('\n').flatMap((line) => {
    const [, indent, part = ''] = /^([│ ├└─]*)(\S+) \(/.exec(line) ?? [];
    if (indent === undefined) return [];
    parts.splice(indent.length / 4 - 1, Infinity, part);
    // The drawing leaves out the slash before a wildcard.
    return [parts.join('').replace(/(?<!\/)\*$/, '/*')];
  });
}

/** The operations of a path: its allowed methods without OPTIONS and HEAD. */
async function operationsAt(url: string): Promise<string[]> {
  const { headers } = await service.app.inject({ method: 'OPTIONS', url });
  const methods = String(headers['allow']).split(', ');
  return methods
    .filter((method) => method !== 'OPTIONS' && method !== 'HEAD')
    .map((method) => `${method} ${url.replaceAll(/:(\w+)/g, '{$1}')}`);
}
