// Lets all pushes with equal credentials use one OAuth 2 token, also in other processes: at some servers, a new token ends the
// one before. Their slot has the encrypted token, or the claim of the push that is fetching the next one.
import { createHmac, randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Endpoint } from '../features/push-request/read-endpoints.ts';
import { decrypt, encrypt } from '../features/setup/encryption.ts';
import { localTokenSlots, MAX_SLOT_SECONDS, type SwapToken } from '../features/delivery/token-slots.ts';
import { type Grant, renewAfterMs, type TokenSupply } from './access-tokens.ts';
import { type Granted, type NotGranted, TOKEN_TIMEOUT_SECONDS } from './token-request.ts';

const CLAIM = 'claim:';
const CLAIM_SECONDS = TOKEN_TIMEOUT_SECONDS + 1;
const POLL_MS = 100;

/** With `pushKey`, a copy of Redis is not enough to try out client secrets. `swap` never rejects. */
export type Sharing = { readonly swap: SwapToken; readonly pushKey: string };

/** Without `remote`, or while it fails, only the pushes of this process share. */
export function sharingThrough(remote: SwapToken | null, pushKey = ''): Sharing {
  const local = localTokenSlots();
  return { pushKey, swap: (swap) => remote?.(swap).catch(() => local(swap)) ?? local(swap) };
}

/** `askedAtMs` is the time of day. */
type Stored = Omit<Grant, 'ageMs'> & { readonly askedAtMs: number };
type Source = { readonly ask: () => Promise<Granted | NotGranted>; readonly close: () => void };

/** What decides the rights of a token. A token can be bound to the client certificate. */
function identityOf({ oauth2, clientSecret, certificates }: Endpoint): string {
  const { url, clientId, scope = '', parameters = {} } = oauth2 ?? {};
  const form = new URLSearchParams(parameters);
  form.sort();
  return JSON.stringify([url, clientId, clientSecret, scope.split(' ').toSorted(), String(form), certificates.cert]);
}

export class SharedToken implements TokenSupply {
  readonly #source: Source;
  readonly #key: Buffer;
  readonly #swap: (known: string, next: string, forSeconds?: number) => Promise<string>;
  /** The slot with the token that this push has had last. */
  #known = '';
  #isClosed = false;

  constructor(endpoint: Endpoint, source: Source, { swap, pushKey }: Sharing) {
    const derived = createHmac('sha384', pushKey).update(identityOf(endpoint)).digest();
    const id = derived.toString('hex', 32);
    this.#source = source;
    this.#key = derived.subarray(0, 32);
    this.#swap = (known, next, forSeconds = CLAIM_SECONDS) => swap({ id, known, next, forSeconds });
  }

  async next(isReplacement: boolean): Promise<Grant | NotGranted> {
    const claim = CLAIM + randomUUID();
    const untilMs = performance.now() + CLAIM_SECONDS * 1_000;
    let present = this.#known;
    do {
      present = await this.#afterClaims(present, claim, untilMs);
      const grant = this.#grantIn(present);
      if (grant !== null) return grant;
    } while (present !== claim && this.#mayWait(untilMs));
    return this.#fetch(present, isReplacement);
  }

  async ofOthers(): Promise<Grant | null> {
    const known = this.#known;
    const present = await this.#afterClaims('', '', performance.now() + CLAIM_SECONDS * 1_000);
    return present === known ? null : this.#grantIn(present);
  }

  close(): void {
    this.#isClosed = true;
    this.#source.close();
  }

  #mayWait(untilMs: number): boolean {
    return !this.#isClosed && performance.now() < untilMs;
  }

  /** Swaps as soon as no other push is fetching a token. */
  async #afterClaims(known: string, next: string, untilMs: number): Promise<string> {
    for (;;) {
      const present = await this.#swap(known, next);
      if (present === next || !present.startsWith(CLAIM) || !this.#mayWait(untilMs)) return present;
      await sleep(POLL_MS);
    }
  }

  async #fetch(claim: string, isReplacement: boolean): Promise<Grant | NotGranted> {
    const [askedAtMs, startedMs] = [Date.now(), performance.now()];
    const granted = this.#isClosed ? { reason: 'the push has ended', retryAfterMs: null } : await this.#source.ask();
    if ('reason' in granted) {
      await this.#swap(claim, '');
      return granted;
    }
    this.#known = encrypt(this.#key, { ...granted, isReplacement, askedAtMs } satisfies Stored);
    await this.#swap(claim, this.#known, Math.min(MAX_SLOT_SECONDS, Math.ceil(granted.lifetimeMs / 1_000)));
    return { ...granted, isReplacement, ageMs: performance.now() - startedMs };
  }

  /** Null for anything but a token that is not yet due for renewal. */
  #grantIn(present: string): Grant | null {
    const stored = decrypt(this.#key, present) as Stored | null;
    if (stored === null) return null;
    const ageMs = Math.max(0, Date.now() - stored.askedAtMs);
    if (ageMs >= renewAfterMs(stored.lifetimeMs)) return null;
    this.#known = present;
    return { ...stored, ageMs };
  }
}
