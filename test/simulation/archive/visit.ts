// An archiver that starts, runs some jobs at once, and stops. So much can happen while another one stands still.
import { Archiver } from '../../../src/archiver/archiver.ts';
import { inNewTask } from '../task.ts';
import type { Deployment } from './deployment.ts';
import type { Job } from './plan.ts';

/** Its memory stays short, so it would never stop trying to trim. */
const MAX_TRIMS = 5;

const WORK: Readonly<Record<Job, (archiver: Archiver) => Promise<unknown>>> = {
  journal: ({ journal }) => journal.write(),
  async seal({ reconciler, segmentWriter }) {
    for (const state of await reconciler.states()) await segmentWriter.writeAll(state);
  },
  async trim({ trimmer }) {
    for (let left = MAX_TRIMS; left > 0 && (await trimmer.relieve()); left--);
  },
  sweep: ({ sweeper }) => sweeper.sweep(),
};

/** Returns the name of the process. Like `archive rebuild`, it also fills an empty Redis. */
export function visit(at: Deployment, jobs: readonly Job[]): string {
  const process = at.start('V');
  const archiver = new Archiver(at.contextOf(process), { rebuilds: true });
  process.damage = archiver.damage;
  void (async () => {
    for (const job of jobs)
      await inNewTask(() => WORK[job](archiver)).catch((error: Error) => at.failed(process, job, error));
    at.processes.delete(process);
  })();
  return process.actor.name;
}
