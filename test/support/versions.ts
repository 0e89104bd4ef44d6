// Requests about versions of objects, each held to the OpenAPI document.
import { expect } from 'vitest';
import { assertContract } from './contract.ts';

export type Version = {
  id: string;
  content: unknown;
  versionOf: string;
  versionNumber: number;
  previousId?: string;
};
type Result = { status: number; id?: string; item?: Version; replayed?: true; outdated?: true; code?: string };
type Body = Version & Result & { items: Version[]; nextCursor: string | null; results: Result[]; errors: object[] };
type Headers = Readonly<Record<string, string>>;

const of = (key: string) => `versionOf=${encodeURIComponent(key)}`;

export function versionsAt(url: string, always: Headers = {}) {
  async function ask(method: string, path: string, body?: string, headers: Headers = {}) {
    const type = body === undefined ? {} : { 'content-type': 'application/json' };
    const response = await fetch(url + path, {
      method,
      body: body ?? null,
      headers: { ...type, ...always, ...headers },
    });
    const [status, text, all] = [response.status, await response.text(), Object.fromEntries(response.headers)];
    assertContract({ method, url: path, sent: undefined, status, headers: all, body: text });
    return { status, text, headers: all, json: () => JSON.parse(text) as Body };
  }
  async function pages(path: string): Promise<Version[]> {
    const found: Version[] = [];
    for (let cursor: string | null = ''; cursor !== null;) {
      const page = await ask('GET', path + (cursor && `&cursor=${cursor}`));
      expect(page.status, page.text).toBe(200);
      found.push(...page.json().items);
      cursor = page.json().nextCursor;
    }
    return found;
  }
  return {
    ask,
    post: (versionOf: string, content: unknown, fields: object = {}, headers?: Headers) =>
      ask('POST', '/v1/items', JSON.stringify({ versionOf, content, ...fields }), headers),
    batch: async (items: readonly object[], headers?: Headers) =>
      (await ask('POST', '/v1/items/batch', JSON.stringify({ items }), headers)).json().results,
    async stream(items: readonly object[], headers: Headers = {}): Promise<Result[]> {
      const lines = items.map((item) => `${JSON.stringify(item)}\n`).join('');
      const { text } = await ask('POST', '/v1/items/batch', lines, {
        'content-type': 'application/x-ndjson',
        ...headers,
      });
      return text
        .split('\n')
        .slice(0, items.length)
        .map((line) => JSON.parse(line) as Result);
    },
    newest: (key: string) => ask('GET', `/v1/objects/newest?${of(key)}`),
    history: (key: string, limit = 1_000) => pages(`/v1/objects/history?${of(key)}&limit=${limit}`),
    objects: (limit = 1_000) => pages(`/v1/objects?limit=${limit}`),
    erase: async (id: string) => expect((await ask('DELETE', `/v1/items/${id}`)).status).toBe(204),
  };
}

export const contentsOf = (versions: readonly Version[]): unknown[] => versions.map(({ content }) => content);

/** A history, newest first, is one chain from version 1 without gaps or forks. */
export function expectChain(history: readonly Version[]): void {
  expect(history.map(({ versionNumber, previousId }) => [versionNumber, previousId])).toEqual(
    history.map((_, i) => [history.length - i, history[i + 1]?.id]),
  );
}
