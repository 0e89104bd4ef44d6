// A request of a consumer, which can fail at any time.

/** Longer than all deadlines of the service. */
const TIMEOUT_MS = 30_000;

/** Posts `body` if there is one. Null unless the response is a success. */
export async function askService<T>(
  url: string,
  path: string,
  body?: object,
): Promise<(T & { readonly text: string }) | null> {
  try {
    const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    const answer = await fetch(`${url}/v1/${path}`, {
      ...(body === undefined ? {} : post),
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    const text = await answer.text();
    return answer.ok ? { ...(JSON.parse(text) as T), text } : null;
  } catch {
    return null;
  }
}
