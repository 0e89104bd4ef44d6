// A task is one run of a job or of a command. A process has several at a time, and their calls mix.
import { AsyncLocalStorage } from 'node:async_hooks';

/** These come in the middle of all kinds of work, so they do not tell how far a task is. */
export const ROUTINE = /^step:(state|beginUpload|endUpload|claim|release|subscriptions|versionsAfter)$/;

export class Task {
  #landmark = '';
  #previous = '';

  /** Returns the site of the next call, which tells calls of one kind apart by what the task has done before. */
  next(kind: string): string {
    const site = `${this.#landmark} ${this.#previous} ${kind}`;
    this.#previous = kind;
    if (/^(step|list):/.test(kind) && !ROUTINE.test(kind)) this.#landmark = kind;
    return site;
  }
}

const tasks = new AsyncLocalStorage<Task>();

export const inNewTask = <T>(work: () => T): T => tasks.run(new Task(), work);
export const currentTask = (): Task | undefined => tasks.getStore();
