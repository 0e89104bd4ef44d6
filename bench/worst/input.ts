// What a file of inputs provides, and what it gets.

export type WorstRequest = {
  /** POST if it has a body, else GET. */
  readonly method?: string;
  readonly path: string;
  /** By default, a body is `application/json`. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Buffer;
  /** Compresses the body. Its size before counts as the unpacked size. */
  readonly encoding?: 'gzip' | 'zstd' | undefined;
  /** For a body that is compressed already, and has its own `content-encoding`. */
  readonly unpackedBytes?: number;
  /** For a response without an end: the sender leaves when it has read this text. */
  readonly leavesAt?: string;
};

export type Service = {
  /** Sends JSON, or a buffer as plain text, with an API key that has all scopes, and returns the parsed response. Throws unless that is 2xx. */
  ask<Reply = unknown>(method: string, path: string, body?: object): Promise<Reply>;
  /** Configures a source or subscription, with these secrets. Names must differ between inputs. */
  configure(kind: 'sources' | 'subscriptions', name: string, entry: object, secrets?: object): Promise<void>;
  /** Moves all contents from Redis to the archive, see `hasArchive`. */
  archive(): Promise<void>;
  /** Redis takes no more writes, so that webhooks are held, see `holds`. */
  pauseWrites(): Promise<void>;
};

export type WorstInput = {
  /** The route, the input, and "below" or "above" a limit. `--only` selects by a part of it. */
  readonly name: string;
  /** The status that it must get when it comes alone. Another one means that it has measured something else. */
  readonly status: number;
  /** It has no valid credentials, so it gets no API key, and the target for CPU time applies. */
  readonly isStranger?: boolean;
  /** Inputs that read all that is stored share a Redis only with neighbours that have the same name here. */
  readonly storage?: string;
  /** The instance gets an archive. It needs a `storage` of its own. */
  readonly hasArchive?: boolean;
  /** The instance gets a holding location. It needs a `storage` of its own. */
  readonly holds?: boolean;
  /** Its figures include saving what was held. */
  readonly isSavedAfterHolding?: boolean;
  /** Stores what it needs, which is not measured. To send different requests, return a function of their number. */
  readonly prepare: (service: Service) => Requests | Promise<Requests>;
};

export type Requests = WorstRequest | ((n: number) => WorstRequest);

/** `unit`, repeated between `start` and `end`, as often as fits into `length` characters. */
export const filled = (length: number, start: string, unit: string, end: string): string =>
  start + unit.repeat(Math.floor((length - start.length - end.length) / unit.length)) + end;

export const times = <T>(count: number, make: (n: number) => T): T[] =>
  Array.from({ length: count }, (_, n) => make(n));

/** Stores something only once in each Redis. */
export function once<T>(store: (service: Service) => Promise<T>): (service: Service) => Promise<T> {
  const results = new WeakMap<Service, Promise<T>>();
  return (service) => {
    const result = results.get(service) ?? store(service);
    results.set(service, result);
    return result;
  };
}
