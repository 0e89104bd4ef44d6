// Starts Redis nodes without the guard that keeps a master with an older log from coming back as master.
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command, Launcher, Running } from '../../stack/launcher.ts';
import { LocalLauncher } from '../../stack/local-launcher.ts';
import { OPS } from '../../stack/redis-node.ts';
import { changedOnce } from './script-control.ts';

const CHANGES = [
  // Finds no replica with newer data.
  { file: 'run-node.sh', from: 'compare() {', to: 'compare() {\n  return 0' },
  // Does not query other nodes, because that can take as long as a failover.
  { file: 'start-cluster-node.sh', from: 'while was_master_of_slots; do', to: 'while false; do' },
];

/** For the red control. Runs changed copies of the start scripts. */
export class UnguardedLauncher implements Launcher {
  readonly #launcher: LocalLauncher;
  readonly #scripts: string;

  constructor(dir: string) {
    this.#launcher = new LocalLauncher(join(dir, 'logs'));
    this.#scripts = join(dir, 'scripts/');
    cpSync(OPS, this.#scripts, { recursive: true });
    for (const { file, ...change } of CHANGES) {
      const path = join(this.#scripts, file);
      writeFileSync(path, changedOnce(readFileSync(path, 'utf8'), change));
    }
  }

  start(command: Command): Promise<Running> {
    const [program, ...args] = command.argv;
    return this.#launcher.start({
      ...command,
      argv: [program, ...args.map((arg) => arg.replace(OPS, this.#scripts))],
    });
  }
}
