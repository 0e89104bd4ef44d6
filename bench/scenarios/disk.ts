// What DURABILITY=disk costs on the disk of the temporary folder.
import { instanceOf, startForEvents } from '../candidate.ts';
import { compare, rowsByName } from '../compare.ts';
import { comparedRows, latencyAt, perSecond } from '../report.ts';
import type { Scenario } from '../scenario.ts';

export const disk: Scenario = {
  name: 'disk',
  title: 'Real webhooks with DURABILITY=disk, compared with the default; needs Redis 7.2 or later',
  async run({ workshop, times }) {
    const start = async (DURABILITY: string) =>
      instanceOf(await startForEvents(workshop, DURABILITY, { env: { DURABILITY } }), DURABILITY);
    const candidates = [await start('disk'), await start('memory')];
    const measure = async (connections: number) =>
      rowsByName(await compare({ connections, work: { kind: 'webhook' } }, candidates, times, workshop.load));
    const many = await measure(32);
    const single = await measure(1);
    return [
      comparedRows('webhooks per second', many('disk'), many('memory'), perSecond),
      comparedRows('one webhook at a time, p50 in ms', single('disk'), single('memory'), latencyAt(50)),
    ];
  },
};
