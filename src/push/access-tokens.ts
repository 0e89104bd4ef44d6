// Sends the requests of one push with an OAuth 2 token. They share the token, and at most one request for a new one runs.
import type { OutgoingRequest } from '../features/push-request/outgoing-request.ts';
import type { Answer } from './connection.ts';
import type { Granted, NotGranted } from './token-request.ts';

/** At most, and shorter for a token with a short life. */
const BEFORE_END_MS = { renewal: 60_000, lastUse: 5_000 } as const;
/** After a failure, unless the server asks for a longer one. */
const PAUSE_MS = { least: 3_000, most: 300_000 } as const;
/** An endpoint that rejects every token must not cost one for each item. Servers count them, and some bill them. */
const REPLACEMENT_KEPT_MS = 30_000;

export const renewAfterMs = (lifetimeMs: number): number =>
  lifetimeMs - Math.min(BEFORE_END_MS.renewal, lifetimeMs / 2);

/** `isReplacement` if it was fetched because an endpoint had rejected the one before. */
export type Grant = Granted & { readonly ageMs: number; readonly isReplacement: boolean };

/** Neither rejects. */
export type TokenSupply = {
  /** A newer token that another push has fetched, or else a new one. */
  next(isReplacement: boolean): Promise<Grant | NotGranted>;
  /** Only the former. */
  ofOthers(): Promise<Grant | null>;
};

type Token = {
  readonly text: string;
  readonly renewMs: number;
  readonly endMs: number;
  /** Until then, it is replaced only if it has worked, and then gets 401. */
  readonly keptUntilMs: number;
  hasWorked: boolean;
};

/** The word alone is not enough: parsers say "unexpected token". */
const ABOUT_TOKEN = /(?:access|auth|bearer|expired|invalid)[ _-]?token|token[ _-]?(?:is |has )?(?:expired|invalid)/i;

/** Not every API responds to a dead token with 401. */
const mayRejectToken = (answer: Answer): boolean =>
  answer.status === 401 || answer.status === 403 || (answer.status === 400 && ABOUT_TOKEN.test(answer.body.toString()));

type Deps = {
  readonly supply: TokenSupply;
  /** Monotonic. */
  readonly nowMs: () => number;
  /** Gets each token before its first use. */
  readonly onToken: (token: string) => void;
};

export class AccessTokens {
  readonly #deps: Deps;
  #token: Token | null = null;
  #failure: (NotGranted & { readonly untilMs: number }) | null = null;
  #asking: Promise<Token | NotGranted> | null = null;
  #looking: Promise<void> | null = null;
  #wasRejected = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** If its token is rejected, it is sent once more with a new one. Without a token, the endpoint counts as not reached. */
  async send(request: OutgoingRequest, post: (request: OutgoingRequest) => Promise<Answer>): Promise<Answer> {
    const sendWith = async (token: Token | NotGranted): Promise<Answer> => {
      if ('reason' in token)
        return { status: null, reason: `no OAuth token from push.oauth2.url: ${token.reason}`, wasReached: false };
      const answer = await post({ ...request, headers: { ...request.headers, authorization: `Bearer ${token.text}` } });
      if (answer.status !== null && answer.status < 300) token.hasWorked = true;
      return answer;
    };
    const first = await this.#usable();
    const answer = await sendWith(first);
    if ('reason' in first || !mayRejectToken(answer)) return answer;
    // Another request may have replaced it already.
    if (this.#token === first) await this.#replace(first, answer.status === 401);
    const second = await this.#usable();
    return second === first ? answer : sendWith(second);
  }

  /** Unless it `isDead`, the response may be about one item, so other items go on with this token until there is a new one. */
  async #replace(token: Token, isDead: boolean): Promise<unknown> {
    const isKept = this.#deps.nowMs() < token.keptUntilMs && !(isDead && token.hasWorked);
    if (isKept) return this.#asking ?? (this.#looking ??= this.#look());
    this.#wasRejected = true;
    if (isDead) this.#token = null;
    return this.#next();
  }

  /** A token that ends soon is used while the next one is fetched, so a short outage of the server stops nothing. */
  async #usable(): Promise<Token | NotGranted> {
    const [token, nowMs] = [this.#token, this.#deps.nowMs()];
    if (token !== null && nowMs < token.renewMs) return token;
    const next = this.#next();
    return token !== null && nowMs < token.endMs ? token : next;
  }

  #next(): NotGranted | Promise<Token | NotGranted> {
    if (this.#failure !== null && this.#deps.nowMs() < this.#failure.untilMs) return this.#failure;
    return (this.#asking ??= this.#renew());
  }

  async #look(): Promise<void> {
    const grant = await this.#deps.supply.ofOthers();
    this.#looking = null;
    if (grant !== null) this.#use(grant);
  }

  async #renew(): Promise<Token | NotGranted> {
    const { supply, nowMs } = this.#deps;
    const granted = await supply.next(this.#wasRejected);
    this.#asking = null;
    if ('reason' in granted) {
      const pauseMs = Math.min(PAUSE_MS.most, Math.max(PAUSE_MS.least, granted.retryAfterMs ?? 0));
      this.#failure = { ...granted, untilMs: nowMs() + pauseMs };
      return granted;
    }
    return this.#use(granted);
  }

  #use({ token: text, lifetimeMs, ageMs, isReplacement }: Grant): Token {
    const askedMs = this.#deps.nowMs() - ageMs;
    this.#wasRejected = false;
    this.#deps.onToken(text);
    return (this.#token = {
      text,
      renewMs: askedMs + renewAfterMs(lifetimeMs),
      endMs: askedMs + lifetimeMs - Math.min(BEFORE_END_MS.lastUse, lifetimeMs / 4),
      keptUntilMs: isReplacement ? askedMs + REPLACEMENT_KEPT_MS : -Infinity,
      hasWorked: false,
    });
  }
}
