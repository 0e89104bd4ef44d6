// What has happened in a run: its lines for people, its violations, and how often it has reached each path.
import { crc32 } from 'node:zlib';
import type { Scheduler } from './scheduler.ts';
import { START_MS } from './virtual-time.ts';

/**
 * `changes` has the events and the calls that change something, and `all` has every call. `verdict` has no line either, and
 * ends the run at its first violation.
 */
export type Detail = 'verdict' | 'none' | 'changes' | 'all';

const since = (ms: string, seq: string): string =>
  `${Math.max(0, Number(ms) - START_MS)}${Number(seq) ? `.${Number(seq)}` : ''}`;

/** Short names: `p0(1200,3400]v1#9f3a` is a segment. Ids and times count from the start of the run. */
export const shortened = (text: string): string =>
  text
    .replaceAll(
      /(?:items\/00(\d)\/)?(\d{15})-(\d{15})_(\d{15})-(\d{15})_v(\d+)_\d+_\w{16}_(\w{4})\w{4}\.ndjson\.zst/g,
      (_, partition = '', last, lastSeq, after, afterSeq, version, tag) =>
        `${partition && `p${partition}`}(${since(after, afterSeq)},${since(last, lastSeq)}]v${version}#${tag}`,
    )
    .replaceAll(/(\w+)\/(?:0*(\d+)_)?\w*?_\w{16}_(\w{4})\w{4}\.ndjson\.zst/g, '$1/$2#$3')
    .replaceAll(/\b4000\d{9}\b/g, (ms) => String(Number(ms) - START_MS));

export class Story {
  readonly lines: string[] = [];
  /** The first text of each kind of violation. */
  readonly violations = new Map<string, string>();
  /** How often each kind of call, fault and outcome has happened. */
  readonly counts = new Map<string, number>();
  /** Equal for equal runs. */
  fingerprint = 0;
  readonly detail: Detail;
  readonly #scheduler: Scheduler;

  constructor(scheduler: Scheduler, detail: Detail) {
    this.#scheduler = scheduler;
    this.detail = detail;
  }

  note(text: string): void {
    this.mark(text);
    this.show(text);
  }

  /** Only for the fingerprint. */
  mark(text: string): void {
    this.fingerprint = crc32(`${this.#scheduler.nowMs} ${text}`, this.fingerprint);
  }

  /** Only for people. */
  show(text: string): void {
    if (this.detail === 'none' || this.detail === 'verdict') return;
    this.lines.push(`${(this.#scheduler.nowMs / 1_000).toFixed(3).padStart(8)} ${shortened(text)}`);
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  violate(kind: string, text: string): void {
    if (this.violations.has(kind)) return;
    this.violations.set(kind, shortened(text));
    this.show(`!! ${kind}: ${text}`);
    if (this.detail === 'verdict') this.#scheduler.end();
  }
}
