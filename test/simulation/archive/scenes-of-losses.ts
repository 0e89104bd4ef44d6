// The scenes in which Redis goes back, see scenes.ts.
import type { Job } from './plan.ts';
import type { Scenes, Script } from './script.ts';

const SNAPSHOT = { do: 'snapshot' } as const;
/** With nothing to seal, each only adds a round. */
const IDLE_JOBS = Array.from({ length: 30 }, (): Job => 'seal');

/** A journal file is on its way. Redis has the older ones of its items, and has lost the others. */
function withLateJournal(s: Script): () => void {
  s.saveAnd('journal');
  s.save();
  s.act(SNAPSHOT);
  s.save();
  const arrive = s.delay('write:journal', 'journal');
  s.lose('older Redis');
  return arrive;
}

/** A journal file is on its way. Redis has lost its change of a source, and needs many steps to reach its round. */
function withLateChange(s: Script): () => void {
  s.saveAnd('seal', 'journal');
  s.act(SNAPSHOT, { do: 'configure', source: 'bank' });
  const arrive = s.delay('write:journal', ...IDLE_JOBS, 'journal');
  s.lose('older Redis');
  return arrive;
}

/** Redis is empty, and a segment with items that no other file has is on its way. */
function withLateSegment(s: Script): () => void {
  s.saveAnd('journal');
  s.save();
  const arrive = s.delay('write:items', 'seal');
  s.lose('empty Redis');
  return arrive;
}

export const SCENES_OF_LOSSES: Scenes = {
  'a step loses its reply, and a failover comes before the next'(s) {
    s.act({ on: 'step:journaled', do: 'lost reply', ms: 0 });
    s.saveAnd('journal');
    const release = s.hold('write:items', 'seal');
    s.act({ do: 'failover', ms: 10 });
    s.wait(600);
    release();
  },
  'Redis is flushed during two seals, and rebuilt before the second ends'(s) {
    s.saveAnd('journal');
    const [releaseFirst, releaseSecond] = [s.hold('read:items', 'seal'), s.hold('read:items', 'seal')];
    s.lose('flushed Redis');
    releaseFirst();
    s.catchUp();
    releaseSecond();
  },
  'Redis is empty while a segment is lost'(s) {
    s.saveAnd('seal', 'trim', 'journal');
    s.saveAnd('seal', 'journal');
    s.saveAnd('seal', 'trim', 'journal');
    const bringBack = s.loseSegment();
    s.lose('empty Redis');
    s.catchUp();
    bringBack();
    s.catchUp();
  },
  'a rebuild meets a torn segment, and an item that was erased and saved again'(s) {
    s.saveAnd('journal');
    s.tear('seal');
    s.act({ do: 'erase', pick: 0 }, { do: 'send again', pick: 0 });
    s.visit('journal');
    s.lose('empty Redis');
    s.catchUp();
  },
  'Redis is rebuilt after the inventory of a sweep'(s) {
    s.saveAnd('seal', 'journal');
    s.act({ do: 'erase', pick: 0 });
    const release = s.holdAfter(1, 'list:journal', 'sweep');
    s.lose('empty Redis');
    s.catchUp();
    release();
  },
  'Redis is rebuilt while a checkpoint is on its way'(s) {
    s.saveAnd('journal');
    s.visit('seal', 'journal');
    const release = s.hold('write:journal', 'sweep');
    s.lose('empty Redis');
    s.catchUp();
    release();
  },
  'a catch-up goes on after the end of another, and one repeats an unfinished one'(s) {
    s.saveAnd('seal', 'journal');
    s.act(SNAPSHOT, { do: 'erase', pick: 0 });
    s.visit('journal');
    s.lose('older Redis');
    const releaseFirst = s.hold('step:catalog', 'journal');
    s.catchUp();
    releaseFirst();
    s.saveAnd('journal');
    s.lose('empty Redis');
    s.crash('step:finish', 'journal');
    s.catchUp();
  },
  'a snapshot has a higher round than the journal that followed an older one'(s) {
    s.saveAnd('seal', 'journal');
    s.act(SNAPSHOT);
    s.visit(...IDLE_JOBS);
    s.act(SNAPSHOT);
    s.lose('older Redis', 0);
    s.saveAnd('journal');
    s.lose('older Redis');
    s.catchUp();
  },
  'a late journal file starts a catch-up beside a seal'(s) {
    const arrive = withLateChange(s);
    s.save();
    const release = s.hold('write:items', 'seal', 'journal');
    arrive();
    s.crash('step:finish', 'journal');
    release();
    s.catchUp();
  },
  'a journal file with lost items arrives after the sweep of an erasure'(s) {
    const arrive = withLateJournal(s);
    s.act({ do: 'erase newest' });
    s.visit('sweep');
    s.save();
    arrive();
    s.visit('sweep');
  },
  'a journal file with lost items arrives after an expiry'(s) {
    const arrive = withLateJournal(s);
    s.visit('seal', ...IDLE_JOBS, 'journal');
    s.age('expiry');
    s.visit('sweep');
    arrive();
  },
  'a journal file with lost items arrives after Redis has lost the sweep of an erasure'(s) {
    s.saveAnd('journal');
    s.save();
    const release = s.hold('write:journal', 'journal');
    s.save();
    const arrive = s.delay('write:journal', 'journal');
    release();
    s.lose('empty Redis');
    s.catchUp();
    s.act({ do: 'erase newest' });
    s.visit('sweep');
    s.lose('empty Redis');
    s.catchUp();
    s.save();
    arrive();
    s.visit('sweep');
  },
  'a snapshot has forgotten items in its index, and two catch-ups remove them after one was saved again'(s) {
    s.saveAnd('seal');
    s.age('forgetting');
    s.crash('list:setup', 'sweep');
    s.act(SNAPSHOT);
    s.visit('sweep');
    s.wait(1_500);
    s.act({ do: 'send again', pick: 0 });
    s.visit('journal');
    s.lose('older Redis');
    const releaseFirst = s.hold('step:unindex', 'journal');
    const releaseSecond = s.hold('step:finish', 'journal');
    s.act({ on: 'step:catalog', do: 'crash', ms: 0 });
    releaseFirst();
    releaseSecond();
  },
  'a catch-up writes its catalog after another has added the items of a later segment'(s) {
    const arrive = withLateSegment(s);
    const releaseShort = s.hold('step:catalog', 'journal');
    arrive();
    const releaseLong = s.hold('step:finish', 'journal');
    releaseShort();
    releaseLong();
  },
  'a catch-up finishes after another has written a longer catalog'(s) {
    const arrive = withLateSegment(s);
    const releaseShort = s.hold('step:finish', 'journal');
    arrive();
    const releaseLong = s.hold('step:index', 'journal');
    releaseShort();
    releaseLong();
  },
  'a catch-up adds its items after another has written a shorter catalog'(s) {
    const arrive = withLateSegment(s);
    const releaseShort = s.hold('step:catalog', 'journal');
    arrive();
    const releaseLong = s.hold('step:index', 'journal');
    const finishShort = s.hold('step:finish');
    releaseShort();
    releaseLong();
    finishShort();
  },
  'a segment lacks an item whose erasure Redis loses before it is listed'(s) {
    s.saveAnd('seal', 'journal');
    s.save();
    s.act(SNAPSHOT);
    s.visit('journal');
    s.act({ do: 'erase newest' });
    s.visit('seal');
    s.lose('older Redis');
    s.catchUp();
  },
  'a source is changed while a catch-up restores the configuration of a late journal file'(s) {
    const arrive = withLateChange(s);
    arrive();
    const release = s.hold('step:setup', 'journal');
    s.act({ do: 'configure', source: 'shop' });
    release();
    s.catchUp();
  },
  'Redis loses its knowledge of an upload while an erasure waits for its sweep'(s) {
    s.saveAnd('seal');
    s.act({ do: 'erase', pick: 0 });
    s.visit('journal');
    s.act(SNAPSHOT);
    s.save();
    const release = s.hold('write:journal', 'journal');
    s.lose('older Redis');
    release();
    s.catchUp();
    s.saveAnd('journal');
  },
  'a catch-up meets a segment that a checkpoint has condemned'(s) {
    s.saveAnd('journal');
    s.crash('step:seal', 'seal');
    s.crash('step:seal', 'seal');
    s.visit('seal');
    const release = s.hold('remove:', 'sweep');
    s.lose('empty Redis');
    s.catchUp();
    release();
  },
  'an item is erased while a catch-up is about to add it'(s) {
    const arrive = withLateJournal(s);
    arrive();
    const release = s.hold('step:index', 'journal');
    s.act({ do: 'erase newest' });
    release();
  },
  'a seal ends between the plan of a catch-up and its first step'(s) {
    const arrive = withLateChange(s);
    s.save();
    const releaseWrite = s.hold('write:items', 'seal');
    arrive();
    const releaseCatchUp = s.hold('step:catalog', 'journal');
    releaseWrite();
    releaseCatchUp();
  },
  'a snapshot names a condemned segment, whose next version is lost'(s) {
    s.saveAnd('seal', 'trim', 'journal');
    s.act(SNAPSHOT, { do: 'erase', pick: 0 });
    const release = s.hold('remove:', 'sweep');
    const bringBack = s.loseSegment();
    s.lose('older Redis');
    s.catchUp();
    release();
    bringBack();
  },
  'a snapshot names a segment whose next version is torn'(s) {
    s.saveAnd('seal', 'trim', 'journal');
    s.act(SNAPSHOT, { do: 'erase', pick: 0 });
    s.tear('sweep');
    s.lose('older Redis');
    s.catchUp();
  },
  'a catch-up trims the log while another one compares it with a segment'(s) {
    s.saveAnd('journal');
    s.act(SNAPSHOT);
    s.saveAnd('journal');
    s.act({ do: 'erase', pick: 0 });
    s.visit('seal');
    s.lose('older Redis');
    const releaseFirst = s.hold('redis:xrange', 'journal');
    const releaseSecond = s.hold('step:finish', 'journal');
    releaseFirst();
    releaseSecond();
  },
  'Redis is emptied before a catch-up reads its log'(s) {
    s.saveAnd('journal');
    s.act(SNAPSHOT);
    s.saveAnd('journal');
    s.lose('older Redis');
    const release = s.hold('list:items', 'journal');
    s.lose('empty Redis');
    release();
  },
  'a second catch-up begins to restore the same subscription, and stops'(s) {
    s.hasLargeSubscription();
    s.lose('empty Redis');
    const release = s.hold('step:finish', 'journal');
    s.crash('step:subscriptionKey', 'journal');
    release();
  },
  'a second catch-up begins to restore a later state of a subscription, and stops'(s) {
    s.hasLargeSubscription();
    s.act({ do: 'retry parked' }, { do: 'consume', count: 1, disposition: 'done' });
    const arrive = s.delay('write:journal', 'journal');
    s.lose('empty Redis');
    const release = s.hold('step:finish', 'journal');
    arrive();
    s.crash('step:subscriptionKey', 'journal');
    release();
  },
};
