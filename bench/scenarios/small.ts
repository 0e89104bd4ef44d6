// What an item of 100 bytes costs, compared with services that do less or the same.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Candidate, instanceOf, startCandidates, startOurs } from '../candidate.ts';
import { compare, type Shape, type Times } from '../compare.ts';
import { sendLines } from '../line-stream.ts';
import type { Load } from '../load.ts';
import { comparedRows, cpuOfAll, cpuOfRole, type Figure, latencyAt, perSecond, compared } from '../report.ts';
import type { Scenario } from '../scenario.ts';

const PEERS = ['least', 'indexed', 'usual-replicated', 'usual', 'postgres', 'empty'];
const SOURCE = 'bench';
const SAVES: Shape = { connections: 64, work: { kind: 'save', contentBytes: 100 } };
/** As many as our instance puts into one commit. */
const BATCH = 500;
const LINES = 20_000;

export const small: Scenario = {
  name: 'small',
  title: 'Items of 100 bytes, single and in streams, compared with other services',
  async run({ workshop, times, say }) {
    const file = join(workshop.dir, 'sources.json');
    writeFileSync(file, JSON.stringify({ sources: { [SOURCE]: { verify: 'none' } } }));
    const ours = instanceOf(await startOurs(workshop, { env: { SOURCES_FILE: file } }));
    const [least, indexed, ...others] = await startCandidates(workshop, PEERS, say);
    if (least === undefined || indexed === undefined) throw new Error('the floor was not started');
    say('saves');
    const kinds = ['object', 'keyed', SOURCE].map((as): Candidate => ({
      ...ours,
      name: as,
      work: { kind: 'save', contentBytes: 100, as },
    }));
    const rows = await compare(SAVES, [ours, ...kinds, least, indexed, ...others], times, workshop.load);
    for (const row of rows) {
      const statuses = Object.keys(Object.assign({}, ...row.samples.map((sample) => sample.statuses)));
      if (statuses.join() !== '201') throw new Error(`${row.candidate} returned ${statuses.join()}`);
    }
    const [strings, ofObjects, ofKeyed, ofWebhooks, floor, ofIndexed, ...rest] = rows as [
      Row,
      Row,
      Row,
      Row,
      Row,
      Row,
      ...Row[],
    ];
    say('one save at a time');
    const single = await compare({ ...SAVES, connections: 1 }, [ours, least, indexed], times, workshop.load);
    const [alone, leastAlone, indexedAlone] = single as [Row, Row, Row];
    say('streams');
    const lines = await compareLines(ours, [least, indexed], times, workshop.load);
    return [
      comparedRows('CPU of a save, µs: a string', strings, floor, cpuOfAll),
      comparedRows('… an object', ofObjects, floor, cpuOfAll),
      comparedRows('… an object with a dedupKey', ofKeyed, floor, cpuOfAll),
      comparedRows('… a webhook', ofWebhooks, floor, cpuOfAll),
      comparedRows('… indexed', ofIndexed, floor, cpuOfAll),
      ...Object.entries({ api: 'instance', database: 'Redis master', replicas: 'replicas' }).map(([role, name]) =>
        comparedRows(`… a string, only the ${name}`, strings, floor, cpuOfRole(role)),
      ),
      ...lines,
      comparedRows('one save at a time, p50 in ms', alone, leastAlone, latencyAt(50)),
      comparedRows('… indexed', indexedAlone, leastAlone, latencyAt(50)),
      ...rest.map((row) => comparedRows('saves per second', strings, row, perSecond)),
    ];
  },
};

type Row = Awaited<ReturnType<typeof compare>>[number];

/** One stream, and the same items in batches. */
async function compareLines(ours: Candidate, floors: Candidate[], times: Times, load: Load): Promise<Figure[]> {
  const [line, least, indexed]: [number[], number[], number[]] = [[], [], []];
  const shape: Shape = { connections: 4, work: { kind: 'batch', items: BATCH, contentBytes: 100 } };
  for (let round = 0; round <= times.rounds; round++) {
    const stream = { url: ours.url, pids: ours.pids, lines: LINES, lineBytes: 100, newEvery: 1, seed: `r${round}-` };
    const { cpuMicrosecondsPerLine, failed, complete } = await sendLines(stream);
    if (failed > 0 || !complete) throw new Error('the stream failed');
    const [ofLeast, ofIndexed] = (await compare(shape, floors, { ...times, rounds: 1 }, load)) as [Row, Row];
    // The first one only warms up.
    if (round === 0) continue;
    line.push(Object.values(cpuMicrosecondsPerLine).reduce((sum, used) => sum + used, 0));
    least.push(...cpuOfItems(ofLeast));
    indexed.push(...cpuOfItems(ofIndexed));
  }
  const floor = `least, in batches of ${BATCH}`;
  return [
    compared('CPU of a line of a stream, µs', line, floor, least),
    compared('… indexed, in batches', indexed, floor, least),
  ];
}

const cpuOfItems = ({ samples }: Row): number[] => samples.map((sample) => cpuOfAll(sample) / BATCH);
