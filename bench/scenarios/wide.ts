// The jobs that the other scenarios leave out, each beside the same job on PostgreSQL, by CPU time.
import type { Scenario } from '../scenario.ts';
import { startBaseline } from '../wide/baseline.ts';
import { Commands } from '../wide/commands.ts';
import { imports } from '../wide/parts/imports.ts';
import { partners } from '../wide/parts/partners.ts';
import { saving } from '../wide/parts/saving.ts';
import { starts } from '../wide/parts/starts.ts';
import { storedItems } from '../wide/parts/stored-items.ts';
import { type Shape, SHAPES } from '../wide/shapes.ts';
import { Sheet } from '../wide/sheet.ts';
import type { Tools } from '../wide/tools.ts';

/** `isNew`: 1.3.1 lacks its features. */
type Part = { readonly title: string; readonly run: (tools: Tools) => Promise<void>; readonly isNew?: boolean };

const reading = (shape: Shape, counts: readonly number[]): Part => ({
  title: `Reading ${shape.label}, in the small deployment`,
  async run(tools) {
    for (const count of counts) await storedItems(tools, shape, tools.sized(count));
  },
});

const PARTS: Readonly<Record<string, Part>> = {
  save: { title: 'Saving, in the Sentinel deployment without its archiver', run: saving },
  import: {
    title: 'Imports, in the same deployment. Baseline: psql with COPY, then INSERT … ON CONFLICT',
    run: imports,
  },
  start: { title: 'Start of a command. Baseline: node -e 0', run: starts },
  tiny: reading(SHAPES.tiny, [3_000, 30_000]),
  event: reading(SHAPES.event, [800, 8_000]),
  large: reading(SHAPES.large, [80]),
  partners: { title: 'Partners and versions, in the small deployment', run: partners, isNew: true },
};

export const wide: Scenario = {
  name: 'wide',
  title: 'The CPU time of about 130 jobs, each beside PostgreSQL',
  parts: Object.keys(PARTS),
  async run({ workshop, wants, rowPattern, percent, say }) {
    const commands = new Commands(workshop.dir);
    const baseline = await startBaseline(workshop, commands);
    const sheet = new Sheet(rowPattern, say);
    const sized = (count: number): number => Math.ceil((count * percent) / 100);
    for (const [name, { title, run, isNew = false }] of Object.entries(PARTS)) {
      if (!wants(name)) continue;
      await run({ workshop, commands, baseline, sheet, sized }).catch((error: Error) =>
        sheet.fail(`the rest of "${name}"`, error),
      );
      sheet.endPart(name, title, isNew);
    }
    return sheet.figures();
  },
};
