// Ends a test run with a list of what was skipped and why, so that a green run does not claim more than it tested.
import { relative } from 'node:path';
import type { Reporter, TestCase, TestModule, Vitest } from 'vitest/node';

export default class SkippedReporter implements Reporter {
  #vitest: Vitest | undefined;

  onInit(vitest: Vitest): void {
    this.#vitest = vitest;
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    // A filter skips tests on purpose.
    if (this.#vitest?.config.testNamePattern !== undefined) return;
    const lines = modules.flatMap(skippedIn);
    if (lines.length > 0) this.#vitest?.logger.log(`Skipped:\n${lines.toSorted().join('\n')}\n`);
  }
}

function skippedIn(module: TestModule): string[] {
  // Vitest also marks the tests after a failed hook as skipped.
  if (module.state() === 'failed') return [];
  const file = relative(module.project.config.root, module.moduleId);
  const byReason = Map.groupBy(module.children.allTests('skipped'), reasonOf);
  return [...byReason].map(
    ([reason, { length }]) => `  ${file}, ${length} ${length === 1 ? 'test' : 'tests'}: ${reason}`,
  );
}

/** The note of `context.skip`, or else the name, which says what the test needs. */
function reasonOf(test: TestCase): string {
  const result = test.result();
  return (
    (result.state === 'skipped' ? result.note : undefined) ??
    /\((needs .*?)\)/.exec(test.fullName)?.[1] ??
    test.fullName
  );
}
