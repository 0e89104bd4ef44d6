// Posts a few contents, each many times in parallel, and counts what was saved.
import { randomBytes } from 'node:crypto';
import { ItemsClient } from '../../client/index.ts';

/** Prints its findings. True if each content was saved once. */
export async function race(url: string, apiKey: string, count: number, times: number): Promise<boolean> {
  // Unique in every run, because saved contents would be duplicates.
  const run = randomBytes(3).toString('hex');
  const contents = Array.from({ length: count }, (_, i) => `demo ${run}, content ${i + 1}`);
  console.log(`Posting ${count} contents ${times} times each, all ${count * times} requests at once.\n`);
  const postAll = (content: string) => Promise.all(Array.from({ length: times }, () => post(url, apiKey, content)));
  const statuses = await Promise.all(contents.map(postAll));
  const saved = await savedContents(new ItemsClient({ baseUrl: url, ...(apiKey !== '' && { apiKey }) }), contents);
  for (const [index, content] of contents.entries()) {
    const groups = [...Map.groupBy(statuses[index] ?? [], (status) => status)];
    const answered = groups.map(([status, same]) => `${same.length} × ${status}`).join(', ');
    console.log(`  ${content}: recorded ${saved.get(content)} ×, answered ${answered}`);
  }
  const wrong = [...saved.values()].filter((copies) => copies !== 1).length;
  console.log(wrong === 0 ? '\nEach content is recorded once.' : `\nWRONG: ${wrong} contents are not recorded once.`);
  return wrong === 0;
}

/** Without the client, which would retry and hide the statuses. */
async function post(url: string, apiKey: string, content: string): Promise<string> {
  try {
    const response = await fetch(`${url}/v1/items`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...(apiKey !== '' && { authorization: `Bearer ${apiKey}` }) },
      body: JSON.stringify({ content }),
      signal: AbortSignal.timeout(60_000),
    });
    await response.arrayBuffer();
    return `${response.status}`;
  } catch {
    return 'no answer';
  }
}

/** How many items have each of these contents. */
async function savedContents(client: ItemsClient, contents: readonly string[]): Promise<Map<unknown, number>> {
  const copies = new Map<unknown, number>(contents.map((content) => [content, 0]));
  for await (const { items } of client.list()) {
    for (const { content } of items) if (copies.has(content)) copies.set(content, (copies.get(content) ?? 0) + 1);
  }
  return copies;
}
