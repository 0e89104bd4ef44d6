// Two programs that never retry: one posts JSON batches, the other streams of lines.
import { setTimeout as sleep } from 'node:timers/promises';
import { nowMs, type Outcome } from '../journal/attempt.ts';
import { writtenDown } from '../journal/content-form.ts';
import type { Journal } from '../journal/journal.ts';

const LINES = 5;
const PAUSE_MS = 200;
/** Longer than all deadlines of the service. */
const TIMEOUT_MS = 30_000;

type Item = { readonly content: object };
type ListOptions = { readonly pauseMs?: number; readonly dataOf?: () => unknown };
type Result = { readonly status?: number; readonly item?: { readonly id: string }; readonly replayed?: true };

const FORMATS = {
  batch: {
    type: 'application/json',
    bodyOf: (items: readonly Item[]) => JSON.stringify({ items }),
    resultsIn: (text: string) => (JSON.parse(text) as { results?: Result[] }).results ?? [],
  },
  stream: {
    type: 'application/x-ndjson',
    bodyOf: (items: readonly Item[]) => items.map((item) => `${JSON.stringify(item)}\n`).join(''),
    resultsIn: (text: string) => (text.match(/.+/g) ?? []).map((line) => JSON.parse(line) as Result),
  },
};

export class Lists {
  /** The ids of the saved items, by their position in their list. */
  readonly saved: string[][] = Array.from({ length: LINES }, () => []);
  readonly savedFormats = new Set<keyof typeof FORMATS>();
  /** One sentence for each request with an item that was not saved. */
  readonly failures: string[] = [];
  readonly #senders: readonly Promise<void>[];
  #isStopping = false;

  /** Starts at once. Each content has the fields `run`, which must be new, and `line`. `dataOf` adds `data`. */
  constructor(url: string, journal: Journal, run: string, { pauseMs = PAUSE_MS, dataOf }: ListOptions = {}) {
    this.#senders = (['batch', 'stream'] as const).map(async (format) => {
      for (let list = 0; !this.#isStopping; list++) {
        const items = this.saved.map((_, line) => ({ content: { run, format, list, line, data: dataOf?.() } }));
        await this.#post(url, journal, format, items);
        await sleep(pauseMs);
      }
    });
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#senders);
  }

  async #post(url: string, journal: Journal, format: keyof typeof FORMATS, items: readonly Item[]): Promise<void> {
    const { type, bodyOf, resultsIn } = FORMATS[format];
    const sent = { client: 0, idempotencyKey: null, sentAtMs: nowMs() };
    const attempts = items.map(({ content }) => journal.sent({ ...sent, content: writtenDown(content) }));
    const request = { method: 'POST', headers: { 'content-type': type }, body: bodyOf(items) };
    let results: readonly Result[] = [];
    let why: string;
    try {
      const response = await fetch(`${url}/v1/items/batch`, { ...request, signal: AbortSignal.timeout(TIMEOUT_MS) });
      const text = await response.text();
      why = `${response.status} ${text.slice(0, 200)}`;
      if (response.ok) results = resultsIn(text);
    } catch (error) {
      why = (error as Error).message;
    }
    const outcomes = attempts.map((attempt, line) => {
      const { status, item, replayed = false } = results[line] ?? {};
      const outcome: Outcome =
        status === 201 && item !== undefined
          ? { kind: 'saved', id: item.id, replayed }
          : { kind: 'unknown', why: 'not saved' };
      journal.answered(attempt, outcome, nowMs());
      if (outcome.kind === 'saved') this.saved[line]?.push(outcome.id);
      return outcome.kind;
    });
    if (outcomes.includes('unknown')) this.failures.push(`a ${format} failed: ${why}`);
    else this.savedFormats.add(format);
  }
}
