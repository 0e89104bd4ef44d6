// Webhooks that are too many or too large, through nginx: each is saved, or the operator learns of it.
import { createHmac } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { startSmallStack } from '../../stack/small-stack.ts';

const SECRET = 'the secret of the code host';
const dir = mkdtempSync(join(tmpdir(), 'items-refusals-'));
const github = { verify: { scheme: 'github', secretFile: 'secret' } };
const sources = { loud: github, code: github, large: github, tight: { ...github, maxBytes: 2_000 } };
writeFileSync(join(dir, 'secret'), SECRET);
writeFileSync(join(dir, 'sources.json'), JSON.stringify({ sources }));
const stack = await startSmallStack({ dir: join(dir, 'stack'), env: { SOURCES_FILE: join(dir, 'sources.json') } });
afterAll(async () => {
  await stack[Symbol.asyncDispose]();
  rmSync(dir, { recursive: true });
});

const bodyOf = (bytes: number): string => `{"added":"${'x'.repeat(bytes - 12)}"}`;

function post(source: string, delivery: string, bytes = 100): Promise<Response> {
  const body = bodyOf(bytes);
  const signature = `sha256=${createHmac('sha256', SECRET).update(body).digest('hex')}`;
  const headers = {
    'content-type': 'application/json',
    'x-github-delivery': delivery,
    'x-hub-signature-256': signature,
  };
  return fetch(`${stack.url}/v1/sources/${source}`, { method: 'POST', headers, body });
}

async function problemOf(source: string, kind: string): Promise<string> {
  type State = { name: string; problems: { kind: string; text: string }[] };
  const states = (await (await fetch(`${stack.url}/v1/sources`)).json()) as { sources?: State[] };
  return states.sources?.find(({ name }) => name === source)?.problems.find((one) => one.kind === kind)?.text ?? '';
}

test('nginx refuses the excess of one source with 503, which is counted, and serves another from the same IP address', async () => {
  const responses: string[] = [];
  const sockets = Array.from({ length: 80 }, () => {
    const socket = connect(Number(new URL(stack.url).port), '127.0.0.1').on('error', () => {});
    socket.write('POST /v1/sources/loud?a=b HTTP/1.1\r\nHost: localhost\r\nContent-Length: 500000\r\n\r\n');
    return socket.once('data', (bytes) => responses.push(String(bytes)));
  });
  onTestFinished(() => sockets.forEach((socket) => socket.destroy()));
  await expect.poll(() => responses.length).toBe(5);
  // On an open connection, the next request would wait for the report of this one.
  for (const response of responses) expect(response).toMatch(/^HTTP\/1.1 503 [^]*Connection: close[^]*Retry-After: 1/);
  expect((await post('code', 'beside', 500_000)).ok).toBe(true);

  const forged = { 'x-refused-request': 'POST /v1/sources/loud HTTP/1.1' };
  expect((await fetch(`${stack.url}/problem/refused-webhook`, { headers: forged })).status).toBe(404);
  await expect
    .poll(() => problemOf('loud', 'source-overloaded'))
    .toMatch(/refused 5 webhooks between .* does not retry/);
});

test('a push of GitHub with 8 MiB is saved whole', async () => {
  let id: string | undefined;
  // On a busy machine, it is held first.
  await expect
    .poll(async () => ({ id } = (await (await post('code', 'merge', 8_388_608)).json()) as { id?: string }).id)
    .toBeDefined();
  expect((await (await fetch(`${stack.url}/v1/items/${id}/original`)).text()) === bodyOf(8_388_608)).toBe(true);
});

test.each([
  ['tight', 2_001, /2000 bytes \(x-github-delivery: lost-1\); "maxBytes" in the source raises/],
  ['large', 9_000_000, /8388608 bytes \(x-github-delivery: lost-1\); neither "maxBytes"/],
])(
  'one webhook that is too large for the source %s is reported, also if another follows',
  async (source, bytes, text) => {
    expect([(await post(source, 'lost-1', bytes)).status, (await post(source, 'next')).ok]).toEqual([413, true]);
    await expect.poll(() => problemOf(source, 'source-too-large')).toMatch(text);
  },
);
