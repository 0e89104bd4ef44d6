// What main.ts asks of the trials in the copy, and what they have found. Both are files in the root of the copy.
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** `seed N`, `plan TEXT` for the plan of directed.json that has found this, or `FILE > TEST`. By the name of the guard. */
export type Catchers = Readonly<Record<string, string>>;

export type Job = {
  /** Of all guards. The switch of each has its index. */
  readonly names: readonly string[];
  /** The names of those to remove. */
  readonly wanted: readonly string[];
  /** If given, each guard is removed only in the run that has caught it before. */
  readonly catchers?: Catchers;
  /** The seeds of a search, and how many of its runs may be repeated without one guard. */
  readonly seeds: readonly number[];
  readonly tries: number;
};

const [JOB, CAUGHT] = ['job.json', 'caught.ndjson'];

export function writeJob(root: string, job: Job): void {
  writeFileSync(join(root, JOB), JSON.stringify(job));
  appendFileSync(join(root, CAUGHT), '');
}

export function caughtIn(root: string): Catchers {
  const lines = readFileSync(join(root, CAUGHT), 'utf8').split('\n').slice(0, -1);
  return Object.fromEntries(lines.map((line) => JSON.parse(line) as [string, string]));
}

/** A run in which a guard never fires cannot notice its removal. So it first has all guards, and is then repeated without each that has fired. */
export class Trials {
  readonly job: Job;
  readonly #root: string;
  /** The tries that each guard has left, by its index. */
  readonly #open: Map<number, number>;

  constructor(root: string) {
    const { names, wanted, tries } = (this.job = JSON.parse(readFileSync(join(root, JOB), 'utf8')) as Job);
    const caught = caughtIn(root);
    this.#root = root;
    this.#open = new Map(wanted.filter((name) => !(name in caught)).map((name) => [names.indexOf(name), tries]));
  }

  /** The guards to remove in this run, if they fire. */
  openIn(run: string): number[] {
    const { names, catchers } = this.job;
    return [...this.#open.keys()].filter((index) => catchers === undefined || catchers[names[index] ?? ''] === run);
  }

  /** `failure` is undefined if the run has stayed green without the guard. */
  tried(index: number, run: string, failure: string | undefined): void {
    const [name, left] = [this.job.names[index], (this.#open.get(index) ?? 0) - 1];
    if (failure === undefined && left > 0) this.#open.set(index, left);
    else this.#open.delete(index);
    if (failure === undefined) return;
    appendFileSync(join(this.#root, CAUGHT), `${JSON.stringify([name, run])}\n`);
    process.stdout.write(`caught  ${name}\n        by ${run}: ${failure.slice(0, 160).replaceAll('\n', ' ')}\n`);
  }
}
