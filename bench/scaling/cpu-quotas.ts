// Gives processes and threads an equal share of a core, so that a small machine stands for one with many slow cores.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { waitFor } from '../../stack/wait.ts';

/** Short, because a process that has used its quota stands still for the rest of it. */
const PERIOD_US = 40_000;
const FIND_THREADS_MS = 250;

const CGROUPS = existsSync('/sys/fs/cgroup/cgroup.controllers')
  ? { version: 2, root: '/sys/fs/cgroup', threads: 'cgroup.threads' }
  : { version: 1, root: '/sys/fs/cgroup/cpu', threads: 'tasks' };

export class CpuQuotas implements AsyncDisposable {
  readonly #share: number;
  readonly #dir = `${CGROUPS.root}/items-bench-${process.pid}`;
  readonly #groups = new Map<number, string>();

  /** With a share of 1, it does nothing. Dispose of it after its processes have ended. */
  constructor(share: number) {
    this.#share = share;
    if (share === 1) return;
    try {
      mkdirSync(this.#dir);
      if (CGROUPS.version === 2) writeFileSync(`${this.#dir}/cgroup.subtree_control`, '+cpu');
    } catch (cause) {
      throw new Error('With so few cores, this benchmark needs root and the cpu controller of cgroups.', { cause });
    }
  }

  /** Limits these processes, and each of their segment threads separately, until the result is disposed. */
  limit(pids: readonly number[]): Disposable {
    const undo = new DisposableStack();
    if (this.#share === 1) return undo;
    const limited = new Set<number>();
    const enter = (id: number, file: string): void => {
      if (limited.has(id)) return;
      limited.add(id);
      const group = this.#groupOf(id);
      setQuota(group, Math.round(PERIOD_US * this.#share));
      undo.defer(() => setQuota(group, null));
      writeFileSync(`${group}/${file}`, `${id}`);
    };
    const findThreads = (): void => {
      try {
        for (const id of pids.flatMap(segmentThreadsOf)) enter(id, CGROUPS.threads);
      } catch (error) {
        const hasEnded = ['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '');
        if (!hasEnded) throw error;
      }
    };
    for (const pid of pids) enter(pid, 'cgroup.procs');
    undo.use(setInterval(findThreads, FIND_THREADS_MS));
    return undo;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#share === 1) return;
    for (const group of [...this.#groups.values(), this.#dir]) {
      const isEmpty = (): boolean => readFileSync(`${group}/${CGROUPS.threads}`, 'utf8') === '';
      await waitFor(isEmpty, { timeoutMs: 30_000, what: `${group} still has processes` });
      rmdirSync(group);
    }
  }

  #groupOf(id: number): string {
    const group = `${this.#dir}/${id}`;
    if (this.#groups.has(id)) return group;
    mkdirSync(group);
    this.#groups.set(id, group);
    if (CGROUPS.version === 2) writeFileSync(`${group}/cgroup.type`, 'threaded');
    else writeFileSync(`${group}/cpu.cfs_period_us`, `${PERIOD_US}`);
    return group;
  }
}

function setQuota(group: string, quotaUs: number | null): void {
  if (CGROUPS.version === 2) writeFileSync(`${group}/cpu.max`, `${quotaUs ?? 'max'} ${PERIOD_US}`);
  else writeFileSync(`${group}/cpu.cfs_quota_us`, `${quotaUs ?? -1}`);
}

const segmentThreadsOf = (pid: number): number[] =>
  readdirSync(`/proc/${pid}/task`)
    .filter((id) => readFileSync(`/proc/${pid}/task/${id}/comm`, 'utf8').includes('seal'))
    .map(Number);
