// Notes webhooks to a name that no source has. Strangers choose these names, so they share one short list.
import type { Recorder } from '../history/recorder.ts';
import { cut } from '../history/store.ts';
import type { Described } from '../rejected/describe-request.ts';

/** They are kept like the rejections of a source, with the name as the reason. No source has a colon in its name. */
export const UNKNOWN_LIST = ':unknown';

/** The `detail` of an entry. */
export const SIGNED = 'signed';

/** Names in a minute, both for signed requests and for others. */
const MAX_NAMES = 5;

const MINUTE_MS = 60_000;

const MAX_NAME_LENGTH = 64;

const PROOF_HEADER = /signature|hmac|token|secret|^authorization$|-sig$/;

export class UnknownSources {
  readonly #recorder: Pick<Recorder, 'rejected'>;
  readonly #nowMs: () => number;
  #minute = { untilMs: -Infinity, signed: new Set<string>(), others: new Set<string>() };

  /** `nowMs` is monotonic. */
  constructor(recorder: Pick<Recorder, 'rejected'>, nowMs: () => number) {
    this.#recorder = recorder;
    this.#nowMs = nowMs;
  }

  record(source: string, { method, headers }: Pick<Described, 'method' | 'headers'>): void {
    if (!['POST', 'PUT', 'PATCH'].includes(method)) return;
    const name = cut(source.replaceAll(/[^\w.-]/g, '?'), MAX_NAME_LENGTH);
    const isSigned = Object.keys(headers).some((header) => PROOF_HEADER.test(header));
    if (name === '' || !this.#admits(name, isSigned)) return;
    this.#recorder.rejected(UNKNOWN_LIST, name, () => ({
      detail: isSigned ? SIGNED : '',
      status: 404,
      method,
      // Without a source, nobody knows which of these have a secret.
      requestId: '',
      address: '',
      userAgent: null,
      contentType: null,
      bodyBytes: null,
      headerNames: [],
    }));
  }

  #admits(name: string, isSigned: boolean): boolean {
    const nowMs = this.#nowMs();
    if (nowMs > this.#minute.untilMs)
      this.#minute = { untilMs: nowMs + MINUTE_MS, signed: new Set(), others: new Set() };
    const names = isSigned ? this.#minute.signed : this.#minute.others;
    if (names.size < MAX_NAMES) names.add(name);
    return names.has(name);
  }
}
