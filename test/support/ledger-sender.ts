// A sender of numbered webhooks to the source "shop", which notes every answer, and the configuration that it needs.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { atEnd } from './ending.ts';
import { postJson } from './steady-senders.ts';

const PAUSE_MS = 300;
const TOKEN = 'the token of the source shop';

export function ledgerSender(url: string, apiKey: string) {
  const authorization = `Bearer ${apiKey}`;
  /** By number: the id of each acknowledged event, or null if it was held. */
  const acknowledged = new Map<number, string | null>();
  const turnedAway: { n: number; status: number; atMs: number }[] = [];
  let next = 0;
  const post = (n: number) => postJson(`${url}/v1/sources/shop`, JSON.stringify({ n }), { 'x-token': TOKEN });
  async function send(): Promise<void> {
    const n = next++;
    const { status, body } = await post(n);
    if (status === 200 || status === 201) acknowledged.set(n, body?.id ?? null);
    else turnedAway.push({ n, status, atMs: Date.now() });
  }
  async function put(path: string, value: object): Promise<void> {
    const headers = { authorization, 'content-type': 'application/json' };
    const response = await fetch(`${url}/v1/setup/${path}`, { method: 'PUT', headers, body: JSON.stringify(value) });
    expect(response.ok, await response.text()).toBe(true);
  }
  const stored = async (): Promise<(readonly [number, string])[]> => {
    const all: (readonly [number, string])[] = [];
    for (let cursor = ''; ;) {
      const response = await fetch(`${url}/v1/items?limit=100${cursor}`, { headers: { authorization } });
      if (!response.ok) throw new Error(`the listing got ${response.status}: ${await response.text()}`);
      const page = (await response.json()) as {
        items: { id: string; content: { n: number } }[];
        nextCursor: string | null;
      };
      all.push(...page.items.map(({ id, content }) => [content.n, id] as const));
      if (!page.nextCursor) return all;
      cursor = `&cursor=${encodeURIComponent(page.nextCursor)}`;
    }
  };
  return {
    acknowledged,
    turnedAway,
    send,
    /** Configures the source, and a push to this URL. */
    async connect(handlerUrl: string): Promise<void> {
      await put('sources/shop', { verify: { scheme: 'token', in: 'header:x-token' }, hold: true });
      await put('sources/shop/secrets', { secrets: [TOKEN] });
      await put('subscriptions/handler', { from: 'beginning', push: { url: handlerUrl, as: 'original' } });
      // Every instance must know the secret, and the answer to a wrong one shows that.
      await expect.poll(async () => (await post(-1)).status).toBeLessThan(300);
      acknowledged.set(-1, null);
    },
    /** Sends all the time while `work` runs. */
    async during<T>(work: () => Promise<T>): Promise<T> {
      const stop = new AbortController();
      const sending = (async () => {
        while (!stop.signal.aborted) await Promise.all([send(), sleep(PAUSE_MS)]);
      })();
      const end = atEnd(() => {
        stop.abort();
        return sending;
      });
      try {
        return await work();
      } finally {
        await end();
      }
    },
    /** The service has each acknowledged event exactly once, with the id that it has answered. */
    async expectAllKept(): Promise<void> {
      const missing = async (): Promise<number[]> => {
        const ids = new Map(await stored());
        return [...acknowledged].flatMap(([n, id]) => (ids.has(n) && (id ?? ids.get(n)) === ids.get(n) ? [] : [n]));
      };
      await expect.poll(missing).toEqual([]);
      const numbers = (await stored()).map(([n]) => n);
      expect(numbers).toHaveLength(new Set(numbers).size);
      expect((await post(-1)).body).toMatchObject({ isDuplicate: true });
    },
  };
}
