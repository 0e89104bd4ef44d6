// The rows of the scenario: a table for each part, and the figures of all.
import { loadavg } from 'node:os';
import { type Seconds, sumOf } from '../meter.ts';
import { compared, type Figure, markdownOf, readable } from '../report.ts';

export type Result = {
  readonly count: number;
  readonly seconds: Seconds;
  readonly baselineSeconds: number | undefined;
};

const FAR_BEHIND = 10;
const HEAD = ['', 'count', 'µs each', 'grows', 'baseline µs', '÷', 'µs by process'];
const LEGEND = `"µs each" is the CPU time of all processes and of the command or client, at the large size. "grows" divides it by that at
the small size. "÷" divides it by the baseline, but without the replicas, so that both sides have one copy.`;

const microseconds = ({ count }: Result, seconds: number): number => (seconds * 1e6) / count;
const totalOf = (result: Result): number => microseconds(result, sumOf(result.seconds));

/** Undefined without a baseline, or if it was too quick to be measured. */
function figureOf(what: string, result: Result): Figure | undefined {
  const { seconds, baselineSeconds = 0 } = result;
  if (baselineSeconds <= 0) return undefined;
  const oneCopy = microseconds(result, sumOf(seconds) - (seconds['replicas'] ?? 0));
  return compared(what, [oneCopy], 'baseline', [microseconds(result, baselineSeconds)]);
}

function cellsOf(name: string, results: readonly Result[]): string[] {
  const [first, last] = [results[0]!, results.at(-1)!];
  const beside = figureOf(name, last)?.beside;
  const roles = Object.entries(last.seconds).filter(([, seconds]) => seconds > 0);
  return [
    name,
    readable(last.count),
    readable(totalOf(last)),
    first === last ? '' : (totalOf(last) / totalOf(first)).toFixed(2),
    beside === undefined ? '' : readable(beside.value),
    beside === undefined ? '' : readable(beside.ratio),
    roles.map(([role, seconds]) => `${role} ${readable(microseconds(last, seconds))}`).join(', '),
  ];
}

const ratioOf = ({ beside }: Figure): number => beside?.ratio ?? Number.NaN;

function meanFigures(which: string, figures: readonly Figure[]): Figure[] {
  if (figures.length === 0) return [];
  const ratios = figures.map(ratioOf);
  const mean = Math.exp(ratios.reduce((sum, ratio) => sum + Math.log(ratio), 0) / ratios.length);
  return [
    { what: `geometric mean of ÷ in ${which} (${ratios.length})`, value: mean },
    { what: `… rows above ${FAR_BEHIND}`, value: ratios.filter((ratio) => ratio > FAR_BEHIND).length },
  ];
}

export class Sheet {
  readonly #pattern: RegExp;
  readonly #say: (line: string) => void;
  /** The results of the present part by row, from the small size to the large one. */
  readonly #results = new Map<string, Result[]>();
  readonly #figures: { readonly figure: Figure; readonly isNew: boolean }[] = [];
  #failures = 0;

  constructor(pattern: RegExp, say: (line: string) => void) {
    this.#pattern = pattern;
    this.#say = say;
    say(LEGEND);
  }

  wants(name: string): boolean {
    return this.#pattern.test(name);
  }

  add(name: string, result: Result): void {
    this.#results.set(name, [...(this.#results.get(name) ?? []), result]);
  }

  /** The other rows go on, because a run takes long. */
  fail(name: string, error: Error): void {
    this.#failures++;
    process.exitCode = 1;
    this.#say(`FAILED: ${name}: ${error.message}`);
  }

  /** Prints the rows since the last part. `isNew`: 1.3.1 lacks these features. */
  endPart(part: string, title: string, isNew: boolean): void {
    const rows = [...this.#results];
    this.#results.clear();
    const table = markdownOf(
      HEAD,
      rows.map(([name, results]) => cellsOf(name, results)),
    );
    this.#say(`${title} (load average ${loadavg()[0]?.toFixed(1)})\n\n${table}\n`);
    for (const [name, results] of rows) {
      const figure = figureOf(`${part}: ${name}, µs`, results.at(-1)!);
      if (figure !== undefined) this.#figures.push({ figure, isNew });
    }
  }

  /** The rows that are far behind, the worst first, and the means. */
  figures(): Figure[] {
    const all = this.#figures.map(({ figure }) => figure);
    const old = this.#figures.filter(({ isNew }) => !isNew).map(({ figure }) => figure);
    return [
      ...all.filter((figure) => ratioOf(figure) > FAR_BEHIND).toSorted((a, b) => ratioOf(b) - ratioOf(a)),
      ...meanFigures('all rows', all),
      ...(old.length < all.length ? meanFigures('the rows that 1.3.1 has', old) : []),
      { what: 'measurements that failed', value: this.#failures },
    ];
  }
}
