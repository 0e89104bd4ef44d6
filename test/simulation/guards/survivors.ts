// The guards whose removal no seed is expected to notice, and why they stay.

/** By the reason. Each entry is the whole name of a guard, so a changed guard must be judged again. */
export const SURVIVORS: Readonly<Record<string, readonly string[]>> = {
  'The next step, or the next read, is refused too. This guard only stops the work earlier, or with a clearer error': [
    'build-segment.ts buildElsewhere: await store.confirm(state);',
    'build-segment.ts buildElsewhere: checkConnection({ connection });',
    'catch-up.ts catchUp: await checkNotOvertaken(context, states);',
    'catch-up.ts checkNotOvertaken: states.some(({ partition, catchUps }) => counts.get(partition) !== catchUps)',
    'catch-up.ts planAndRestore: await checkNotOvertaken(context, states);',
    'journal.ts #write: await this.#reconciler.checkLabel();',
    'partition-reader.ts items: checkConnection(this.#state);',
    'partition-reader.ts left: checkConnection(this.#state);',
    'partition-reader.ts trimmed: checkConnection(this.#state);',
    'partition-reader.ts index: checkConnection(this.#state);',
    'partition-reader.ts existing: checkConnection(this.#state);',
    'subscription-scan.ts #scan: checkConnection(this.#state);',
    'subscription-scan.ts #members: checkConnection(this.#state);',
    "archiver-store.ts confirm: state?.status !== 'current'",
    'archiver-store.ts #statesAt: checkConnection({ connection });',
    'archiver-store.ts chooseArchive: !state?.archive',
  ],
  'Another guard asks the same in another way, and they differ only if a clock is wrong': [
    'late-files.ts isEarlier: epochOf(round) < epochOf(state.round)',
    'late-files.ts isEarlier: currentMs < state.currentMs',
    "steps.lua statusOf: countOf(keys, 'round') < call.round",
  ],
  'The caller has checked it already. The script checks again, because it must not trust an earlier state': [
    "steps.lua steps.trim: countOf(keys, 'raised') == 0",
    "forget.lua steps.forget: isAfter(call.last, markOf(keys, 'forgettable'))",
  ],
  'It fires when a second process repeats a step, and the repetition writes the same again': [
    'resize.lua resize.moveEntries: not isResizing(keys)',
    "resize.lua resize.beginResize: call.resizes == resizes and call.to <= countOf(keys, 'resizeTo')",
    "catch-up.lua catchUp.versions: redis.call('ZADD', confirmed, 'GT', 'CH', one[2], one[1]) == 1",
    "subscriptions.lua catchUp.subscription: call.stamp ~= '' and stampOf(keys, call.name) == call.stamp",
    'common.lua writeSetup: setupStampOf(keys) ~= call.base',
    "archiver-store.ts restoreSetup: (await this.#runFor(state, round === undefined ? 'restoreSetup' : 'setup', args)) !== 1",
  ],
  'It needs a large or damaged state that no plan has: 10,000 erasures, or a Redis without its catalog': [
    'sweep.ts hasTakenAll: Math.max(unlistedErasures.length, taken.length) < MAX_ERASURES',
    'sweep.ts #recordProgress: hasTakenAll(first, ids)',
    'steps.lua statusOf: not hasCatalog(keys)',
  ],
};
