// A scene leads a few archivers into a state that random faults reach too rarely, because it needs several in one order.
// These are the races between jobs, and the scenes with damaged files.
import { Random } from '../random.ts';
import type { Plan } from './plan.ts';
import { SCENES_OF_LOSSES } from './scenes-of-losses.ts';
import { type Scenes, Script } from './script.ts';

/** Each multiple of this number is the seed of a scene. */
const SEEDS_PER_SCENE = 7;
const ERASE_FIRST = { do: 'erase', pick: 0 } as const;

/** A journal file has the items of the only segment, and later ones. */
function withJournalBeyondSegment(s: Script): void {
  s.save();
  const release = s.hold('write:items', 'seal');
  s.saveAnd('journal');
  release();
}

/** The samples of a sweep read only the first two. */
function withRivalOfThirdSegment(s: Script): void {
  s.saveAnd('seal');
  s.saveAnd('seal');
  s.save();
  s.crash('step:seal', 'seal');
  s.visit('seal');
}

const SCENES: Scenes = {
  'a trim overtakes a seal that is about to read'(s) {
    s.saveAnd('journal');
    const release = s.hold('redis:xrange', 'seal');
    s.visit('seal', 'trim');
    release();
  },
  'a sweep meets a segment before its step, and journal files with unsealed items'(s) {
    s.saveAnd('journal');
    s.saveAnd('journal');
    const release = s.hold('step:seal', 'seal');
    s.visit('sweep');
    s.visit('seal');
    release();
  },
  'a sweep meets the next version of a segment before its step'(s) {
    s.saveAnd('seal');
    const releaseFirst = s.hold('list:items', 'sweep');
    s.act(ERASE_FIRST);
    const releaseSecond = s.hold('step:replace', 'sweep');
    releaseFirst();
    s.visit('sweep');
    releaseSecond();
  },
  'a sweep replaces a segment between its check and its trim'(s) {
    s.saveAnd('seal');
    const release = s.hold('step:trim', 'trim');
    s.act(ERASE_FIRST);
    s.visit('sweep');
    release();
  },
  'a rival lies beside a segment that the samples do not reach'(s) {
    withRivalOfThirdSegment(s);
    s.visit('sweep');
  },
  'a journal file has some items of a lost segment that the samples do not reach'(s) {
    s.saveAnd('seal');
    s.saveAnd('seal');
    s.saveAnd('journal');
    s.saveAnd('seal', 'trim');
    const bringBack = s.loseSegment();
    s.visit('sweep');
    bringBack();
  },
  'a journal file and a rival have some items of a lost segment'(s) {
    s.saveAnd('seal');
    s.saveAnd('seal');
    s.saveAnd('journal');
    s.crash('step:seal', 'seal');
    s.saveAnd('seal', 'trim');
    const bringBack = s.loseSegment();
    s.saveAnd('seal', 'sweep', 'trim');
    bringBack();
  },
  'an erased item is in a journal file that stays beside a lost segment'(s) {
    withJournalBeyondSegment(s);
    s.saveAnd('seal', 'trim');
    s.act(ERASE_FIRST);
    const bringBack = s.loseSegment();
    s.visit('sweep');
    bringBack();
  },
  'an erased item is in a lost segment'(s) {
    s.saveAnd('seal', 'trim');
    s.act(ERASE_FIRST);
    const bringBack = s.loseSegment();
    s.visit('sweep');
    bringBack();
  },
  'the volume goes away during a seal, and during the deletions of a sweep'(s) {
    s.saveAnd('journal');
    for (const [on, job] of [
      ['write:items', 'seal'],
      ['remove:', 'sweep'],
    ] as const) {
      const release = s.hold(on, job);
      const mount = s.unmount();
      release();
      mount();
      s.act(ERASE_FIRST);
    }
  },
  'a sweep overtakes a file that is prepared'(s) {
    s.saveAnd('journal');
    s.save();
    const release = s.hold('step:beginUpload', 'journal');
    s.act({ do: 'erase newest' });
    s.visit('sweep');
    release();
  },
  'an upload outlasts two sweeps'(s) {
    s.save();
    const release = s.hold('write:journal', 'journal');
    s.act(ERASE_FIRST);
    s.visit('sweep', 'sweep');
    release();
  },
  'an upload ends between the listings of a sweep and its last step'(s) {
    s.save();
    const releaseUpload = s.hold('write:journal', 'journal');
    s.act(ERASE_FIRST);
    const releaseSweep = s.hold('step:swept', 'sweep');
    releaseUpload();
    releaseSweep();
  },
  'a failed upload arrives and lapses between the listings of a sweep and its last step'(s) {
    s.save();
    const arrive = s.delay('write:journal', 'journal');
    s.act(ERASE_FIRST);
    const release = s.hold('step:swept', 'sweep');
    arrive();
    s.outlastUploads();
    s.saveAnd('journal');
    release();
  },
  'a partition is locked during the inventory of a sweep'(s) {
    s.hasTwoPartitions();
    s.visit('journal');
    const release = s.hold('list:setup', 'sweep');
    s.act({ do: 'lock a partition', pick: 0, ms: 1_000 });
    release();
  },
  'two sweeps count the same forgotten items'(s) {
    s.saveAnd('seal');
    s.age('forgetting');
    const release = s.hold('step:forget', 'sweep');
    s.crash('list:setup', 'sweep');
    release();
  },
  'an item is erased while it is counted as forgotten, and so is a young one'(s) {
    s.saveAnd('seal');
    s.age('forgetting');
    s.saveAnd('seal');
    const release = s.hold('step:forget', 'sweep');
    s.act({ do: 'erase oldest' }, { do: 'erase newest' });
    release();
    s.visit('trim');
  },
  'two sweeps meet a stub before its step'(s) {
    s.saveAnd('seal');
    s.saveAnd('seal');
    const releaseFirst = s.hold('list:items', 'sweep');
    s.age('forgetting');
    const releaseSecond = s.hold('step:stub', 'sweep');
    releaseFirst();
    s.visit('sweep');
    releaseSecond();
  },
  'two resizes overtake a seal and a third one'(s) {
    s.saveAnd('journal');
    const releaseWrite = s.hold('step:seal', 'seal');
    const releaseResize = s.hold('step:beginResize');
    for (const buckets of [3, 8, 1]) s.resize(buckets);
    releaseWrite();
    releaseResize();
  },
  'three resizes have the same number, and the largest stops before its end'(s) {
    s.saveAnd('journal');
    const [releaseSmallest, releaseLargest, releaseMiddle] = [1, 8, 3].map((buckets) => {
      const release = s.hold(buckets === 3 ? 'step:finishResize' : 'step:beginResize');
      s.resize(buckets);
      return release;
    });
    s.act({ on: 'step:finishResize', do: 'crash', ms: 0 });
    for (const release of [releaseLargest, releaseMiddle, releaseSmallest]) release?.();
  },
  'an erased item is sealed, and in a journal file with unsealed ones'(s) {
    withJournalBeyondSegment(s);
    s.act(ERASE_FIRST);
    s.visit('sweep');
  },
  'two archivers write a missing segment again'(s) {
    s.saveAnd('seal');
    const bringBack = s.loseSegment();
    const release = s.hold('step:replace', 'trim');
    s.visit('trim');
    release();
    bringBack();
  },
  'memory is short before an instance has read the archive'(s) {
    s.hasBlindInstance();
    s.saveAnd('seal', 'trim');
  },
  ...SCENES_OF_LOSSES,
  'another archiver writes a missing segment again while a sweep looks at it'(s) {
    withRivalOfThirdSegment(s);
    const list = s.hold('list:items', 'sweep');
    const read = s.hold('read:items');
    list();
    const bringBack = s.loseSegment();
    s.visit('trim');
    read();
    bringBack();
  },
  'Redis is flushed again before a journal file has its epoch, and the next catch-up begins the same one'(s) {
    s.saveAnd('journal');
    s.lose('empty Redis');
    const release = s.hold('step:migrated', 'sweep');
    s.lose('flushed Redis');
    s.catchUp();
    release();
  },
};

/** Null if the seed has no scene. The scenes take turns, so add a new one at the end. */
export function sceneOf(seed: number): Plan | null {
  if (seed % SEEDS_PER_SCENE !== 0) return null;
  const all = Object.entries(SCENES);
  const [scene, write] = all.at((seed / SEEDS_PER_SCENE - 1) % all.length) as (typeof all)[number];
  const random = new Random(seed, 'scene');
  const script = new Script(random);
  write(script);
  return {
    seed,
    scene,
    partitions: 1,
    archivers: random.one([1, 1, 2]),
    isFolder: random.chance(0.3),
    hasSubscription: random.chance(0.3),
    redisMs: random.one([0.2, 0.5]),
    filesMs: random.one([0.5, 1]),
    startMs: 5,
    retentionMs: 0,
    forgetMs: 0,
    ...script.plan,
  };
}
