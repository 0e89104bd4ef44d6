// A partner uploads its whole catalogue every night, and 2 % of the rows have changed.
import type { Figure } from '../report.ts';
import type { Scenario } from '../scenario.ts';
import { lockFigures } from '../versions/locks.ts';
import { memoryFigures } from '../versions/memory.ts';
import { uploadFigures } from '../versions/uploads.ts';

const ROWS = 100_000;

export const versions: Scenario = {
  name: 'versions',
  title: 'An upload of 100,000 versions beside PostgreSQL, and the memory of an object',
  parts: ['uploads', 'locks', 'memory'],
  async run(context) {
    const { items: most, wants } = context;
    const rows = Math.min(ROWS, most);
    const sizes = [rows, 10 * rows].filter((size) => size <= most);
    const figures: Figure[] = [];
    if (wants('uploads')) figures.push(...(await uploadFigures(context, rows)));
    if (wants('locks')) figures.push(...(await lockFigures(context, rows)));
    if (wants('memory')) {
      const both = [false, true].map((hasVersion) => memoryFigures(context, rows, sizes, hasVersion));
      figures.push(...(await Promise.all(both)).flat());
    }
    return figures;
  },
};
