// What the client uses of `fetch` and its `Response`.

export type Reply = Pick<Response, 'type' | 'status' | 'arrayBuffer' | 'text'> & {
  readonly headers: Pick<Headers, 'get'>;
  readonly body: {
    cancel(): Promise<void>;
    getReader(): { read(): Promise<{ done: true; value?: unknown } | { done?: false; value: Uint8Array }> };
  } | null;
};

export type Fetch = (...args: Parameters<typeof globalThis.fetch>) => Promise<Reply>;
