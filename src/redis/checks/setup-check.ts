// Checks whether Redis is set up safely: at the start, after changes of the deployment, and regularly.
import { PollLoop } from '../../lib/poll-loop.ts';
import { nodeIn, type StoreAccess } from '../connection/connection-options.ts';
import type { Poll } from '../masters/watched-shard.ts';
import { askInfo, lacksWaitAof, type NodeInfo } from '../connection/node-info.ts';
import { isRefusal, quoteOf } from '../connection/faults.ts';
import type { Keyspace } from '../data/keys.ts';
import type { UrlView } from '../masters/url-watch.ts';
import { nodeProblems } from './node-problems.ts';
import { clusterProblems, masterProblems } from './master-problems.ts';
import { askMissingPermissions, type Permission, permissionProblem, type RedisRole } from './permissions.ts';
import { certain, refusal, rejectedWrite, type SetupProblem, uncertain } from './setup-problem.ts';
import { trySave } from './try-save.ts';
import { urlProblems } from './url-problems.ts';

/** The interval while there are problems, because the start waits for it. */
const INTERVAL_WITH_PROBLEMS_MS = 250;
const INTERVAL_MS = 1_000;
/** How often the nodes are queried without problems. Their settings can change at any time. */
const INFO_INTERVAL_MS = 30_000;
const INFO_INTERVAL_WITH_PROBLEMS_MS = 1_000;
/** Report uncertain problems after this time. It is longer than a failover or the start of a deployment. */
const REPORT_AFTER_MS = 10_000;
/** Forget uncertain problems after this time, because the sign of a missing keeper can disappear for 10 s. */
const FORGET_AFTER_MS = 11_000;
/** How long a refused script is reported. */
const REFUSAL_FOR_MS = 120_000;

/** What the watches have found. */
type Watched = {
  /** The last poll of each master with Sentinels or in a cluster. */
  readonly polls: () => readonly Poll[];
  /** The partitions of a cluster without an owner that most masters agree on. */
  readonly unowned: () => readonly number[];
  readonly urlView: () => UrlView | null;
};

type SetupSettings = {
  readonly access: StoreAccess;
  readonly keyspace: Keyspace;
  readonly replicaGraceMs?: number | undefined;
  readonly acks: 'all' | number;
  /** With `DURABILITY=disk`. */
  readonly isOnDisk?: boolean;
  readonly role?: RedisRole;
};

type ProblemHistory = { readonly problems: readonly SetupProblem[]; readonly sinceMs: number; readonly lastMs: number };

/** A node that has become silent keeps its last answer. */
const lastAnswer = <T>(before: T | Error | undefined, now: T | Error): T | Error =>
  now instanceof Error && before !== undefined && !(before instanceof Error) ? before : now;

export class SetupCheck {
  readonly #settings: SetupSettings;
  readonly #watched: Watched;
  readonly #history = new Map<SetupProblem['kind'], ProblemHistory>();
  /** The last reply of each node, or the reason if it never replied. */
  #infos: ReadonlyMap<string, NodeInfo | Error> = new Map();
  /** The permissions that each node has last denied, or the reason if it has never told. */
  #missing: ReadonlyMap<string, readonly Permission[] | Error> = new Map();
  /** The last query of the nodes. `members` are the masters and nodes at that time: a change makes the next query due. */
  #lastQuery = { atMs: Number.NEGATIVE_INFINITY, members: '' };
  #rejectedWrite: SetupProblem | null = null;
  #hasAnswered = false;
  /** The node behind REDIS_URL that allowed all that saves need, or what it refused. */
  #trial: { readonly passedAt?: string; readonly problem?: SetupProblem } = {};
  #refused: { readonly problem: SetupProblem; readonly atMs: number } | null = null;
  #dataLoss: SetupProblem | null = null;
  #current: readonly SetupProblem[] | null = null;
  #hasPassed = false;
  #hasLayout = false;
  readonly #checks: PollLoop;

  /** Checks until closed. */
  constructor(settings: SetupSettings, watched: Watched) {
    this.#settings = settings;
    this.#watched = watched;
    this.#checks = new PollLoop(() => this.#check(), INTERVAL_MS);
  }

  /** The problem that forbids saves, if there is one. Before the first passed check, any serious problem does. */
  get savesForbiddenBy(): SetupProblem | null {
    const refuses = ({ effect, isCertain }: SetupProblem): boolean =>
      effect === 'forbids' || (effect === 'prevents' && isCertain && !this.#hasPassed);
    return this.#current?.find(refuses) ?? null;
  }

  get allowsSaves(): boolean {
    return (
      this.#hasLayout &&
      this.savesForbiddenBy === null &&
      [...this.#infos.values()].some((info) => !(info instanceof Error))
    );
  }

  /** Whether every node that has answered knows WAITAOF. */
  get hasWaitAof(): boolean {
    return this.#infos.values().every((info) => info instanceof Error || !lacksWaitAof(info.fields));
  }

  /** The problems that prevent readiness; null before the first check. */
  get obstacles(): readonly SetupProblem[] | null {
    return this.#current?.filter(({ effect }) => effect !== 'warns') ?? null;
  }

  /** The problems to report. Possibly temporary ones are included only if they last. */
  get problems(): readonly SetupProblem[] {
    return [...this.#history.values()].flatMap(({ problems, sinceMs, lastMs }) =>
      problems.filter(({ isCertain }) => isCertain || lastMs - sinceMs >= REPORT_AFTER_MS),
    );
  }

  /**
   * Call it with null once the layout of the data is known and written, or with the error of that attempt. Saves wait for it:
   * with another layout, an instance would not find existing items, and would save them again.
   */
  hasLayout(error: Error | null): void {
    this.#hasLayout ||= error === null;
    this.#rejectedWrite = error && rejectedWrite(error);
  }

  /** Call it when Redis refuses a script or its confirmation. It may be a rare one, so saves go on, unless the next check finds a missing permission. */
  noteRefusal(error: Error): void {
    const text = `Redis refuses a command of the service, and requests that need it get 503: "${quoteOf(error)}"`;
    this.#refused = { problem: certain('refused', 'warns', text), atMs: performance.now() };
    this.#lastQuery = { ...this.#lastQuery, members: '' };
  }

  /** See `DataLoss`. Saves go on, because senders do not retry for ever. */
  noteDataLoss(report: string | null): void {
    this.#dataLoss = report === null ? null : certain('data_lost', 'warns', report);
  }

  close(): void {
    this.#checks.close();
  }

  async #check(): Promise<number> {
    const polls = this.#watched.polls();
    const nodes = this.#nodesIn(polls);
    // A poll without nodes is checked, too: it has the errors of Sentinels that do not know the deployment.
    if (nodes.length > 0 || polls.length > 0) {
      await this.#queryIfDue(nodes, polls);
      const problems = this.#problemsIn(polls);
      if (!this.#awaitsUrlView(problems)) this.#record(problems, performance.now());
    }
    return this.obstacles?.length === 0 ? INTERVAL_MS : INTERVAL_WITH_PROBLEMS_MS;
  }

  /** The check must not pass before it is known whether the master behind REDIS_URL can confirm saves. */
  #awaitsUrlView(problems: readonly SetupProblem[]): boolean {
    if (this.#settings.access.target.kind !== 'standalone' || this.#watched.urlView() !== null) return false;
    return problems.every(({ effect }) => effect === 'warns');
  }

  #nodesIn(polls: readonly Poll[]): readonly string[] {
    const { target } = this.#settings.access;
    if (target.kind === 'standalone') return ['REDIS_URL'];
    // Without any master, only the nodes themselves can say why.
    if (target.kind === 'cluster' && polls.length === 0) return target.nodes.map(({ host, port }) => `${host}:${port}`);
    return polls.flatMap(({ known }) => [...known]);
  }

  async #queryIfDue(nodes: readonly string[], polls: readonly Poll[]): Promise<void> {
    const atMs = performance.now();
    const intervalMs = this.obstacles?.length === 0 ? INFO_INTERVAL_MS : INFO_INTERVAL_WITH_PROBLEMS_MS;
    const masters = [this.#watched.urlView()?.nodeId, ...polls.map(({ confirmed }) => confirmed?.master)];
    const members = [...masters, ...nodes.toSorted()].join();
    if (atMs - this.#lastQuery.atMs < intervalMs && members === this.#lastQuery.members) return;
    const { access, keyspace, role = 'service' } = this.#settings;
    const missing = new Map<string, readonly Permission[] | Error>();
    const replies = nodes.map(async (node) => {
      const at = access.target.kind === 'standalone' ? access : nodeIn(access, node);
      const [info, denied] = await Promise.all([askInfo(at), askMissingPermissions(at, role, keyspace.prefix)]);
      missing.set(node, lastAnswer(this.#missing.get(node), denied));
      return [node, lastAnswer(this.#infos.get(node), info)] as const;
    });
    const infos = new Map(await Promise.all(replies));
    const { target } = access;
    const denied = missing.get('REDIS_URL');
    // The trial would name a missing permission a second time.
    if (denied instanceof Error || denied?.length !== 0) this.#trial = {};
    else if (target.kind === 'standalone' && target.isSmall !== true && role === 'service') await this.#trySave();
    this.#infos = infos;
    this.#missing = missing;
    this.#lastQuery = { atMs, members };
  }

  /** Until a master passes: the trial counts as errors in the statistics of Redis. */
  async #trySave(): Promise<void> {
    const { access, keyspace, isOnDisk = false } = this.#settings;
    const nodeId = this.#watched.urlView()?.nodeId ?? '';
    if (this.#trial.passedAt === nodeId) return;
    const error = await trySave(access, keyspace, isOnDisk);
    if (error === null) {
      this.#trial = { passedAt: nodeId };
    } else if (isRefusal(error) && !/^(NOAUTH|WRONGPASS)|DB index/.test(error.message)) {
      const cure = 'allow it, or use another Redis (docs/redis.md)';
      this.#trial = { problem: refusal('a trial of a save at REDIS_URL failed', quoteOf(error), cure) };
    }
  }

  #problemsIn(polls: readonly Poll[]): SetupProblem[] {
    const isRefusing = this.#refused !== null && performance.now() - this.#refused.atMs < REFUSAL_FOR_MS;
    const noted = [this.#dataLoss, this.#trial.problem, isRefusing ? this.#refused?.problem : null];
    const all = [
      ...noted,
      ...this.#problemsOfPermissions(polls),
      ...this.#problemsOfServers(polls),
      this.#rejectedWrite,
    ];
    return all.filter((problem) => problem !== null && problem !== undefined);
  }

  #problemsOfPermissions(polls: readonly Poll[]): (SetupProblem | null)[] {
    const masters = new Set(['REDIS_URL', ...polls.map(({ confirmed }) => confirmed?.master)]);
    const known = new Map<string, readonly Permission[]>();
    const unknown: SetupProblem[] = [];
    for (const [node, denied] of this.#missing) {
      if (!(denied instanceof Error)) known.set(node, denied);
      // A node that does not answer INFO either is reported with that error.
      else if (masters.has(node) && !this.#hasPassed && !(this.#infos.get(node) instanceof Error)) {
        const text = `the permissions of the Redis user at ${node} cannot be checked yet: ${quoteOf(denied)}`;
        unknown.push(uncertain('unreachable', 'prevents', text));
      }
    }
    return [permissionProblem(known, (node) => masters.has(node), this.#settings.keyspace.prefix), ...unknown];
  }

  #problemsOfServers(polls: readonly Poll[]): SetupProblem[] {
    const { access, acks, replicaGraceMs: graceMs, isOnDisk = false } = this.#settings;
    const { target, tlsCa } = access;
    const infos = this.#infos;
    this.#hasAnswered ||= infos.values().some((info) => !(info instanceof Error));
    const usesTls = tlsCa !== undefined || (target.kind === 'standalone' && target.url.startsWith('rediss:'));
    const hasTls = this.#hasAnswered ? ('works' as const) : usesTls;
    if (target.kind === 'standalone') {
      const view = this.#watched.urlView();
      const facts = { view, acks, graceMs, hasTls, isOnDisk, isSmall: target.isSmall === true } as const;
      return [...infos.values()].flatMap((info) => urlProblems({ ...facts, info }));
    }
    const ofNodes = [...infos].flatMap(([node, info]) =>
      info instanceof Error ? [] : nodeProblems(node, info, target.kind === 'cluster'),
    );
    const ofMasters =
      target.kind === 'sentinel'
        ? polls.flatMap((poll) => masterProblems(poll, infos, { masterName: target.masterName, acks, hasTls }))
        : clusterProblems({ polls, unowned: this.#watched.unowned(), infos, hasTls });
    return [...ofNodes, ...ofMasters];
  }

  #record(problems: readonly SetupProblem[], nowMs: number): void {
    this.#current = problems;
    this.#hasPassed ||= problems.every(({ effect }) => effect === 'warns');
    for (const [kind, found] of Map.groupBy(problems, (problem) => problem.kind)) {
      const sinceMs = this.#history.get(kind)?.sinceMs ?? nowMs;
      this.#history.set(kind, { problems: found, sinceMs, lastMs: nowMs });
    }
    for (const [kind, { problems: found, lastMs }] of this.#history) {
      const forgetAfterMs = found.some(({ isCertain }) => !isCertain) ? FORGET_AFTER_MS : 0;
      if (nowMs - lastMs > forgetAfterMs) this.#history.delete(kind);
    }
  }
}
