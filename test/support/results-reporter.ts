// Records the verdict of each slow test file as soon as it ends, so that a long run can be resumed.
import { relative } from 'node:path';
import type { Reporter, TestModule, Vitest } from 'vitest/node';
import { nameOfTestFile } from '../../release/parts.ts';
import { Results } from '../../release/results.ts';

export default class ResultsReporter implements Reporter {
  #results: Results | undefined;

  onInit({ config }: Vitest): void {
    this.#results = new Results(config.root, process.env['REDIS_SERVER']);
  }

  onTestModuleEnd(module: TestModule): void {
    const { name: project, config } = module.project;
    if (!project.startsWith('slow')) return;
    const [failed, skipped] = (['failed', 'skipped'] as const).map((state) =>
      Array.from(module.children.allTests(state), ({ fullName }) => fullName),
    ) as [string[], string[]];
    const isRed = module.state() === 'failed';
    const reasons = isRed ? [...failed, ...module.errors().map(({ message }) => message)] : skipped;
    this.#results?.record({
      name: nameOfTestFile(project, relative(config.root, module.moduleId)),
      verdict: isRed ? 'red' : skipped.length > 0 ? 'void' : 'green',
      seconds: module.diagnostic().duration / 1_000,
      detail: reasons.length === 0 ? '' : `${isRed ? 'failed' : 'skipped'}: ${reasons.join('; ').slice(0, 500)}`,
    });
  }
}
