// Faults of the archivers and of their files, while contents leave Redis and items are erased. Two archivers run at once.
import type { ArchiverPart } from '../../stack/archiver.ts';
import { waitFor } from '../../stack/wait.ts';
import {
  damage,
  DAMAGES,
  freezeAt,
  metricOf,
  segmentsMore,
  segmentsOf,
  segmentsWith,
  trimmedMore,
} from '../faults/archive.ts';
import type { Chaos } from '../faults/chaos.ts';
import { POINTS } from '../system/archiver/signals.ts';
import { fact, type Scenario } from './scenario.ts';

const AT_EVERY_POINT = 'an archiver stopped at every point';
const CUT_SHORT = 'segments that were cut short';
const NOTICED_AWAY = 'archivers that reported a lag';
const NOTICED_DAMAGE = 'archivers that noticed the damage';
const WRITTEN_AGAIN = 'a damaged segment that was written again from Redis';
const TIMEOUT_MS = 60_000;
/** Long enough for all jobs to find the empty folder. */
const AWAY_SECONDS = 4;
const CUT_SEGMENTS = 20;
/** More than there are partitions, so that the work of a frozen archiver has been done by the other. */
const OVERTAKING_SEGMENTS = 16;

export const ARCHIVERS: readonly Scenario[] = [
  {
    name: 'archiver-kill',
    what: 'an archiver kill -9 after each of its steps, and in the middle of a file',
    trims: true,
    mustSee: [fact(AT_EVERY_POINT)],
    async run(chaos) {
      for (const point of POINTS) {
        const archiver = await freezeAt(chaos, point);
        await chaos.kill(archiver);
        await chaos.start(archiver);
        await archiver.ready(TIMEOUT_MS);
      }
      chaos.fact(AT_EVERY_POINT);
    },
  },
  {
    name: 'archiver-freeze',
    what: 'an archiver frozen at each of these points, and woken when the other one has overtaken it',
    trims: true,
    mustSee: [fact(AT_EVERY_POINT)],
    async run(chaos) {
      for (const point of POINTS) {
        const frozen = await freezeAt(chaos, point);
        await segmentsMore(otherThan(chaos, frozen), 'trimmed', OVERTAKING_SEGMENTS);
        chaos.resume(frozen);
      }
      chaos.fact(AT_EVERY_POINT);
    },
  },
  {
    name: 'archive-cut-uploads',
    what: 'every third file is confirmed, but only a part of it is kept',
    trims: true,
    mustSee: [fact(CUT_SHORT)],
    async run(chaos) {
      const { signals } = chaos.archive;
      chaos.fault('cut every third upload short');
      signals.cutsUploads = true;
      const cutSegments = () =>
        signals.diskEvents.filter(({ kind, path }) => kind === 'cut' && path.includes('/items/'));
      await waitFor(() => cutSegments().length >= CUT_SEGMENTS, {
        timeoutMs: TIMEOUT_MS,
        everyMs: 500,
        what: 'too few cuts',
      });
      chaos.fact(CUT_SHORT);
    },
  },
  {
    name: 'archive-away',
    what: 'the volume of the archive unmounted while a segment is due, and later mounted again, three times',
    trims: true,
    mustSee: [fact(NOTICED_AWAY)],
    async run(chaos) {
      for (const point of ['sealed', 'segment-written', 'journal-written'] as const) {
        const frozen = await freezeAt(chaos, point);
        chaos.fault('unmount the archive');
        chaos.archive.unmount();
        chaos.resume(frozen);
        await untilAll(chaos, reportsLag, 'not every archiver reported a lag');
        await chaos.savedMore(50);
        chaos.say('mount the archive');
        chaos.archive.mount();
        await trimmedMore(chaos);
      }
      chaos.fact(NOTICED_AWAY);
    },
  },
  {
    name: 'archive-damaged',
    what: 'a segment damaged before its trim; then all segments of a partition damaged or missing, until they are copied back',
    trims: true,
    mustSee: [fact(WRITTEN_AGAIN), fact(NOTICED_DAMAGE)],
    async run(chaos) {
      await damageBeforeTrim(chaos);
      await damageOnlyCopies(chaos);
    },
  },
];

const otherThan = (chaos: Chaos, archiver: ArchiverPart): ArchiverPart =>
  chaos.stack.archivers.find((one) => one !== archiver) as ArchiverPart;

const reportsLag = async (archiver: ArchiverPart): Promise<boolean> =>
  (await metricOf(archiver, 'archive_lag_seconds')) > AWAY_SECONDS;

const hasStoppedTrimming = async (archiver: ArchiverPart): Promise<boolean> =>
  (await metricOf(archiver, 'archive_trim_blocked')) === 1;

async function untilAll(
  chaos: Chaos,
  isTrue: (archiver: ArchiverPart) => Promise<boolean>,
  what: string,
): Promise<void> {
  const options = { timeoutMs: TIMEOUT_MS, everyMs: 200, what };
  await Promise.all(chaos.stack.archivers.map((archiver) => waitFor(() => isTrue(archiver), options)));
}

async function damageBeforeTrim(chaos: Chaos): Promise<void> {
  const [archiver, other] = chaos.stack.archivers as [ArchiverPart, ArchiverPart];
  // It could trim the segment before the damage.
  await other.stop();
  const writtenAgain = (): Promise<number> => metricOf(archiver, segmentsWith('damage'));
  const before = await writtenAgain();
  await freezeAt(chaos, 'segment-written');
  const newest = segmentsOf(chaos).find((path) => path.includes('_v0_')) as string;
  chaos.fault('damage the segment that has just been read back');
  damage(chaos, newest, 'a wrong bit');
  chaos.resume(archiver);
  await waitFor(async () => (await writtenAgain()) > before, {
    timeoutMs: TIMEOUT_MS,
    what: 'it was not written again',
  });
  chaos.fact(WRITTEN_AGAIN);
  await chaos.start(other);
  await other.ready(TIMEOUT_MS);
}

async function damageOnlyCopies(chaos: Chaos): Promise<void> {
  const { archivers } = chaos.stack;
  chaos.pause(...archivers);
  const segments = segmentsOf(chaos, `00${chaos.dice.pick([0, 1, 2])}`);
  chaos.fault(`damage or remove ${segments.length} segments`);
  const repairs = segments.map((path) => damage(chaos, path, chaos.dice.pick(DAMAGES)));
  chaos.resume(...archivers);
  try {
    await untilAll(chaos, hasStoppedTrimming, 'not every archiver stopped trimming');
    chaos.fact(NOTICED_DAMAGE);
    await chaos.savedMore(300);
  } finally {
    chaos.say('copy the segments back');
    for (const repair of repairs) repair();
  }
  await trimmedMore(chaos);
}
