// The verdicts of the long runs, each with its commit. They let a run be resumed, and they decide about a release.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { appendFileSync, existsSync, lstatSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Worst first. red: a wrong result; dead: no recovery; void: the run proved nothing. */
const VERDICTS = ['red', 'dead', 'void', 'green'] as const;
export type Verdict = (typeof VERDICTS)[number];

export const worseOf = (one: Verdict, other: Verdict): Verdict =>
  VERDICTS.indexOf(one) <= VERDICTS.indexOf(other) ? one : other;

export const isFailure = (verdict: Verdict): boolean => verdict === 'red' || verdict === 'dead';

export const RESULTS_FILE = '.results/verdicts.ndjson';

export type Run = {
  readonly name: string;
  readonly verdict: Verdict;
  readonly seconds: number;
  /** What a person needs to look into it, in one line. */
  readonly detail: string;
};
export type Result = Run & { readonly commit: string; readonly at: string; readonly redisServer?: string | undefined };

/** The results for the code in a checkout, as it is now. Several processes may use the file at once. */
export class Results {
  /** Followed by a digest of the uncommitted changes, if there are any. Null without git: nothing is recorded then. */
  readonly commit: string | null;
  readonly #root: string;
  readonly #redisServer: string | undefined;

  /** A run with another `redisServer` does not spare one with this. */
  constructor(root: string, redisServer?: string) {
    this.#root = root;
    this.#redisServer = redisServer;
    this.commit = stateOf(root);
  }

  /** The result that counts: the worst failure, whatever came later, or else a green run. Null if it still has to run. */
  of(name: string): Result | null {
    const runs = this.#all().filter((one) => one.name === name && one.redisServer === this.#redisServer);
    const first = (verdict: Verdict): Result | undefined => runs.find((one) => one.verdict === verdict);
    return first('red') ?? first('dead') ?? first('green') ?? null;
  }

  /** With any Redis. */
  failures(): Result[] {
    return this.#all().filter(({ verdict }) => isFailure(verdict));
  }

  record(run: Run): void {
    const { commit } = this;
    if (commit === null) return;
    if (stateOf(this.#root) !== commit) {
      console.error(`The verdict of ${run.name} is not recorded, because the code has changed during the run.`);
      return;
    }
    const path = join(this.#root, RESULTS_FILE);
    const result: Result = { commit, at: new Date().toISOString(), redisServer: this.#redisServer, ...run };
    mkdirSync(dirname(path), { recursive: true });
    appendFileSync(path, `${JSON.stringify({ ...result, seconds: Math.round(run.seconds) })}\n`);
  }

  #all(): Result[] {
    const path = join(this.#root, RESULTS_FILE);
    const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : [];
    return lines
      .flatMap((line, i) => {
        try {
          return line === '' ? [] : [JSON.parse(line) as Result];
        } catch {
          // It could have been a failure, so it is not skipped.
          throw new Error(`Line ${i + 1} of ${RESULTS_FILE} is damaged. Correct or remove it.`);
        }
      })
      .filter(({ commit }) => commit === this.commit);
  }
}

export const describeResult = ({ name, verdict, detail }: Run): string =>
  `${name}: ${verdict}${detail === '' ? '' : `; ${detail}`}`;

function stateOf(root: string): string | null {
  const git = (...args: string[]) => spawnSync('git', args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 28 });
  const head = git('rev-parse', 'HEAD');
  if (head.status !== 0 || !existsSync(join(root, '.git'))) return null;
  const changes = git('diff', '--binary', 'HEAD').stdout;
  const added = git('ls-files', '-z', '--others', '--exclude-standard').stdout.split('\0').filter(Boolean);
  if (changes === '' && added.length === 0) return head.stdout.trim();
  const digest = createHash('sha256').update(changes);
  for (const name of added) {
    const path = join(root, name);
    digest.update(name).update(lstatSync(path, { throwIfNoEntry: false })?.isFile() ? readFileSync(path) : '');
  }
  return `${head.stdout.trim()}+${digest.digest('hex').slice(0, 12)}`;
}
