// The way from a push worker to the instances. The client's own uses fetch and parses every content, which would cost
// more than all the rest of a push.
import { lookup } from 'node:dns/promises';
import { Agent as HttpAgent, request as httpRequest, type RequestOptions } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { problemFrom, unreachable } from '../../client/errors.ts';
import type { Channel, Wanted } from '../../client/leases.ts';
import { DEFAULT_RETRY } from '../../client/retry.ts';
import type { Outage } from '../features/notices/notice.ts';
import { type LocalPull, type PulledItem, readPulled } from '../features/push-request/pulled-items.ts';
import type { StoredEntry } from '../features/setup/stored-entry.ts';
import { type ContentPart, DEFERS_HEADER } from '../features/delivery/deferred-content.ts';
import { type Share, SHARE_HEADER, shareText } from '../features/delivery/partition-share.ts';
import { DIGEST_HEADER } from '../features/delivery/request-digest.ts';
import type { Swap } from '../features/delivery/token-slots.ts';
import { AGENT_OPTIONS } from './connection.ts';
import { CHECK_TIMEOUT_MS, HEALTH, type Health, Instances, type Target } from './instances.ts';
import type { Spread } from './spread.ts';

type Response = { readonly status: number; readonly retryAfter: string | undefined; readonly body: Buffer };
type Call = Parameters<Channel['send']>[2] & { readonly headers?: Readonly<Record<string, string>> };

/** `records` is null if they are still those of the known version. */
type Sealed = { readonly version: string; readonly records: readonly StoredEntry[] | null };

type Ways = {
  /** Where pulls and their reports go. By default, the base URL. */
  readonly instanceUrls?: readonly string[] | undefined;
  /** Of an instance in this process. */
  readonly localPull?: LocalPull | undefined;
  readonly resolve?: (host: string) => Promise<readonly string[]>;
};

const addressesOf = async (host: string): Promise<string[]> =>
  (await lookup(host, { all: true })).map(({ address }) => address);
const withoutSlash = (url: string): string => url.replace(/\/+$/, '');
const deliveriesIn = (body: unknown) =>
  (body as { readonly deliveries?: readonly { receipt: string; item: PulledItem }[] }).deliveries ?? [];

/** Items wait meanwhile, and a push can also fetch a token by itself. */
const SWAP_TIMEOUT_MS = 3_000;
const OUTAGE_TIMEOUT_MS = 8_000;
/** Longer than an instance waits for a change. */
const SEALED_TIMEOUT_MS = 25_000;

export class ServiceChannels {
  readonly #baseUrl: string;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #agents = { http: new HttpAgent(AGENT_OPTIONS), https: new HttpsAgent(AGENT_OPTIONS) };
  readonly #instances: Instances;
  readonly #localPull: LocalPull | undefined;

  constructor(
    baseUrl: string,
    key: string | undefined,
    { instanceUrls = [baseUrl], localPull, resolve = addressesOf }: Ways = {},
  ) {
    this.#baseUrl = withoutSlash(baseUrl);
    this.#headers = {
      'content-type': 'application/json',
      ...(key !== undefined && { authorization: `Bearer ${key}` }),
    };
    this.#instances = new Instances(instanceUrls.map(withoutSlash), {
      resolve,
      check: (target) => this.#check(target),
    });
    this.#localPull = localPull;
  }

  /** `fields` are added to each pull. Its items are `PulledItem`s. `requestDigest` is kept with each reported attempt. */
  of(name: string, fields: object, requestDigest?: string, spread?: Spread): Channel {
    const headers = {
      ...this.#headers,
      [DEFERS_HEADER]: '1',
      ...(requestDigest !== undefined && { [DIGEST_HEADER]: requestDigest }),
    };
    const giveBack = (late: unknown): void => {
      const release = deliveriesIn(late).map(({ receipt }) => receipt);
      // If this fails, they are due again after their lease.
      if (release.length > 0) send('settle', { release }, {}).catch(() => {});
    };
    const send: Channel['send'] = async (action, request, call) => {
      const { signal } = call;
      signal?.throwIfAborted();
      const body = action === 'pull' ? { ...request, ...fields } : request;
      const local =
        action === 'pull' && signal !== undefined ? this.#localPull?.(name, body, signal, requestDigest) : null;
      if (local) return local.then(readPulled, (error: unknown) => Promise.reject(unreachable(error)));
      const post = async (target: Target, share?: Share): Promise<unknown> => {
        const limited = share && spread?.limit(request as Wanted, share.count);
        const text = JSON.stringify({ ...body, ...limited });
        const all = share ? { ...headers, [SHARE_HEADER]: shareText(share) } : headers;
        try {
          const path = `/v1/subscriptions/${name}/${action}`;
          const given = bodyOf(await this.#sendTo(target, 'POST', path, text, { ...call, headers: all }));
          if (limited && deliveriesIn(given).length < limited.max) spread?.noteShortPull();
          return given;
        } catch (error) {
          if (signal?.aborted !== true) this.#instances.noteFailure(name, target);
          if (share) spread?.noteFailure();
          throw error;
        }
      };
      const turn = action === 'pull' ? spread?.nextTurn() : undefined;
      const answer = await this.#instances.send(name, post, giveBack, turn);
      spread?.notePulled(deliveriesIn(answer));
      this.#instances.noteItems(deliveriesIn(answer).length);
      return answer;
    };
    return { name, retry: DEFAULT_RETRY, send };
  }

  /** A part of an item that was pulled without its content. Null if it is gone, or the subscription is paused. */
  content(
    name: string,
    request: { readonly receipt: string; readonly part: ContentPart; readonly hasWaited: boolean },
    signal: AbortSignal,
  ): Promise<Buffer | null> {
    const post = async (target: Target): Promise<Buffer | null> => {
      try {
        const path = `/v1/subscriptions/${name}/content`;
        const response = await this.#sendTo(target, 'POST', path, JSON.stringify(request), { signal });
        return response.status === 204 ? null : bytesOf(response);
      } catch (error) {
        if (!signal.aborted) this.#instances.noteFailure(name, target);
        throw error;
      }
    };
    return this.#instances.send(name, post, () => {});
  }

  /** Null if no instance answers. */
  async outage(): Promise<Outage | null> {
    const url = new URL(`${this.#baseUrl}/v1/notices/outage`);
    try {
      // On a new connection, because each instance knows only its own rejections.
      const options = { method: 'GET', agent: false };
      const { status, body } = await this.#send(url, '', { timeoutMs: OUTAGE_TIMEOUT_MS }, options);
      if (status >= 500) return null;
      return status === 200 ? (JSON.parse(String(body)) as Outage) : { problems: [], consoleOrigin: null };
    } catch {
      return null;
    }
  }

  /**
   * Waits for other stored entries than the known version. Not with fetch: after an abort, it opens a connection that sends
   * nothing, and the instance of the small deployment would wait for that when it stops.
   */
  async sealed(known: string, signal: AbortSignal): Promise<Sealed> {
    const url = new URL(`${this.#baseUrl}/v1/setup/sealed?known=${known}`);
    const options = { method: 'GET' };
    const { status, body } = await this.#send(url, '', { signal, timeoutMs: SEALED_TIMEOUT_MS }, options);
    if (status !== 200) throw new Error(`status ${status}`);
    return JSON.parse(String(body)) as Sealed;
  }

  /** See `SwapToken`. */
  async swapToken(swap: Swap): Promise<string> {
    const url = new URL(`${this.#baseUrl}/v1/receivers/token`);
    const response = await this.#send(url, JSON.stringify(swap), { timeoutMs: SWAP_TIMEOUT_MS }, { method: 'PUT' });
    return String((JSON.parse(String(bytesOf(response))) as { readonly value: unknown }).value);
  }

  close(): void {
    this.#instances.close();
    for (const agent of Object.values(this.#agents)) agent.destroy();
  }

  async #check(target: Target): Promise<Health> {
    try {
      const { status, body } = await this.#sendTo(target, 'GET', '/readyz', '', { timeoutMs: CHECK_TIMEOUT_MS });
      // An instance that is cut off from Redis stays ready for as long as a failover can take.
      return status === 200 && !body.includes('"storeReachable":false') ? HEALTH.ready : HEALTH.unready;
    } catch {
      return HEALTH.silent;
    }
  }

  #sendTo({ url: base, address }: Target, method: string, path: string, text: string, call: Call): Promise<Response> {
    const url = new URL(base + path);
    const { headers = this.#headers } = call;
    // Node checks a certificate against the name in Host.
    const at = address === undefined ? {} : { hostname: address, headers: { ...headers, host: url.host } };
    return this.#send(url, text, call, { method, headers, ...at });
  }

  #send(url: URL, text: string, call: Call, given: RequestOptions): Promise<Response> {
    const isSecure = url.protocol === 'https:';
    const options = { headers: this.#headers, agent: isSecure ? this.#agents.https : this.#agents.http, ...given };
    const { signal, timeoutMs = DEFAULT_RETRY.attemptTimeoutMs } = call;
    signal?.throwIfAborted();
    return new Promise((resolve, reject) => {
      const fail = (error: Error): void => reject(unreachable(error));
      const request = (isSecure ? httpsRequest : httpRequest)(url, options, (response) => {
        const { statusCode: status = 0, headers } = response;
        const chunks: Buffer[] = [];
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.on('end', () =>
          resolve({ status, retryAfter: headers['retry-after'], body: Buffer.concat(chunks.splice(0)) }),
        );
        response.on('error', fail);
      });
      const abort = (): void => void request.destroy(new Error('the request was ended'));
      const timer = setTimeout(
        () => request.destroy(new Error(`the time limit of ${timeoutMs} ms is over`)),
        timeoutMs,
      );
      signal?.addEventListener('abort', abort);
      request.on('error', fail);
      request.on('close', () => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', abort);
      });
      request.end(text);
    });
  }
}

function bytesOf({ status, retryAfter, body }: Response): Buffer {
  if (status !== 200) {
    throw problemFrom(status, new Headers(retryAfter === undefined ? {} : { 'retry-after': retryAfter }), String(body));
  }
  return body;
}

function bodyOf(response: Response): unknown {
  const body = bytesOf(response);
  try {
    return readPulled(body);
  } catch (error) {
    throw unreachable(error);
  }
}
