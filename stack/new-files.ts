// Applies the files that appear while `npm run up` runs. Instances notice changes only in the files that they were started with.
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { msUntilDue } from '../src/lib/poll-loop.ts';
import { PartError } from './part.ts';
import type { UpFiles } from './up-files.ts';

const POLL_MS = 1_000;

type Deps = {
  /** Finds and checks the files, see `upFiles`. */
  readonly read: (inUse: UpFiles) => UpFiles;
  readonly apply: (files: UpFiles) => Promise<void>;
  readonly say: (line: string) => void;
  readonly signal: AbortSignal;
};

/** Resolves when no file is missing any more, or at the stop. */
export async function applyNewFiles(first: UpFiles, { read, apply, say, signal }: Deps): Promise<void> {
  let files = first;
  let reported = '';
  while (!signal.aborted && missingIn(files).length > 0) {
    await sleep(msUntilDue(POLL_MS), undefined, { signal }).catch(() => {});
    const found = missingIn(files).filter((path) => existsSync(path));
    if (signal.aborted || found.length === 0) continue;
    try {
      const next = read(files);
      // The service would start with a wrong `push`, but a restart for a file that cannot work helps nobody.
      if (found.some((path) => next.mistaken.includes(path))) throw new Error(next.findings.join('\n'));
      for (const finding of next.findings) say(finding);
      say(`New: ${found.join(', ')}. The instances are started again, one after the other.`);
      await apply(next);
      files = next;
    } catch (error) {
      const lastLogLine = error instanceof PartError ? error.logLines.slice(-1) : [];
      const message = [(error as Error).message, ...lastLogLine].join('\n');
      if (!signal.aborted && message !== reported) say(`Not in use yet: ${found.join(', ')}\n${message}`);
      reported = message;
    }
  }
}

const missingIn = ({ notWritten, hasKeys, paths }: UpFiles): string[] => [
  ...notWritten,
  ...(hasKeys ? [] : [paths.keys]),
];
