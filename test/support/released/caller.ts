// Plain HTTP requests with an API key. They do not use the client, which changes from release to release.
export type Headers = Readonly<Record<string, string>>;

export class Caller {
  readonly url: string;
  /** Empty without an API key. */
  readonly authorization: Headers;

  constructor(url: string, apiKey?: string) {
    this.url = url;
    this.authorization = apiKey === undefined ? {} : { authorization: `Bearer ${apiKey}` };
  }

  /** A `body` that is not text is sent as JSON. */
  send(method: string, path: string, body?: string | object, headers: Headers = {}): Promise<Response> {
    return fetch(this.url + path, {
      method,
      headers: { ...(body !== undefined && { 'content-type': 'application/json' }), ...this.authorization, ...headers },
      body: typeof body === 'object' ? JSON.stringify(body) : (body ?? null),
    });
  }

  async get<T>(path: string): Promise<T> {
    return bodyOf<T>(await this.send('GET', path));
  }

  async post<T>(path: string, body: string | object, headers?: Headers): Promise<T> {
    return bodyOf<T>(await this.send('POST', path, body, headers));
  }

  async delete(path: string): Promise<void> {
    await bodyOf(await this.send('DELETE', path));
  }
}

/** The JSON of a response. Throws unless its status is 2xx. */
export async function bodyOf<T>(response: Response): Promise<T> {
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.url}: ${response.status} ${text}`);
  return (text === '' ? undefined : JSON.parse(text)) as T;
}
