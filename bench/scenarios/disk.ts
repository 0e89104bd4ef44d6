// What it costs that saves wait for the disks, on the disk of the temporary folder.
import { instanceOf, startForEvents } from '../candidate.ts';
import { compare, rowsByName } from '../compare.ts';
import { comparedRows, cpuOfAll, latencyAt, perSecond } from '../report.ts';
import type { Scenario } from '../scenario.ts';

export const disk: Scenario = {
  name: 'disk',
  title: 'Real webhooks by default, which waits for the disks, compared with DURABILITY=memory',
  async run({ workshop, times }) {
    const start = async (name: string, env = {}) => instanceOf(await startForEvents(workshop, name, { env }), name);
    const candidates = [await start('disk'), await start('memory', { DURABILITY: 'memory' })];
    const measure = async (connections: number) =>
      rowsByName(await compare({ connections, work: { kind: 'webhook' } }, candidates, times, workshop.load));
    const many = await measure(32);
    const single = await measure(1);
    return [
      comparedRows('webhooks per second', many('disk'), many('memory'), perSecond),
      comparedRows('CPU of a webhook, µs', many('disk'), many('memory'), cpuOfAll),
      comparedRows('one webhook at a time, CPU in µs', single('disk'), single('memory'), cpuOfAll),
      comparedRows('one webhook at a time, p50 in ms', single('disk'), single('memory'), latencyAt(50)),
    ];
  },
};
