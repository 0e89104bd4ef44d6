// The guards that the simulation does not catch, and why. A test catches each of them, and catchers.json names it.

/** By the reason. Each entry is the whole name of a guard, so a changed guard must be judged again. */
export const SURVIVORS: Readonly<Record<string, readonly string[]>> = {
  'The read before or after it notices the other connection, too, or the step that precedes the upload. This guard ends the work at once':
    [
      'partition-reader.ts existing: checkConnection(this.#state);',
      'partition-reader.ts index: checkConnection(this.#state);',
      'partition-reader.ts items: checkConnection(this.#state);',
      'partition-reader.ts left: checkConnection(this.#state);',
      'partition-reader.ts trimmed: checkConnection(this.#state);',
      'subscription-scan.ts #members: checkConnection(this.#state);',
      'subscription-scan.ts #scan: checkConnection(this.#state);',
    ],
  'The connection must change while no call is under way, or between a reply and its use. In the simulation, a change fails the call that waits':
    [
      'archiver-store.ts #statesAt: checkConnection({ connection });',
      'archiver-store.ts resize: own.some(({ connection }) => shard.feeds.redis.stream !== connection.stream)',
      'build-segment.ts buildElsewhere: checkConnection({ connection });',
    ],
  'The simulated threads lose their connections together with the main thread, whose next step is then refused': [
    "archiver-store.ts confirm: state?.status !== 'current'",
    'build-segment.ts buildElsewhere: await store.confirm(state);',
  ],
  'A later step or read fails, too. Without this guard, the work is in vain, or ends with a misleading error': [
    'archiver-store.ts chooseArchive: !state?.archive',
    'catch-up.ts catchUp: await checkNotOvertaken(context, states);',
    'catch-up.ts checkNotOvertaken: !new Set(states.map(progressOf)).isSubsetOf(new Set(present.map(progressOf)))',
    'catch-up.ts planAndRestore: await checkNotOvertaken(context, states);',
    'labelled-store.ts besideLabel: (await readLabel(files)) === null',
    'labelled-store.ts besideLabel: await checkMounted(files);',
  ],
  'The time of the last step tells the same, unless a clock is wrong. The simulation has one right clock': [
    'late-files.ts isEarlier: epochOf(round) < epochOf(state.round)',
    "steps.lua statusOf: countOf(keys, 'round') < call.round",
  ],
  'The time of the catch-up tells the same, unless an archiver of release 1.3.1 has caught up, which notes none': [
    'run.lua run: not isSameEpoch',
    'run.lua run: round >= call.round',
  ],
  'The caller has checked it with an earlier state. The script checks again, because the step gives up data for good': [
    "forget.lua steps.forget: isAfter(call.last, markOf(keys, 'forgettable'))",
    "steps.lua steps.trim: countOf(keys, 'raised') == 0",
  ],
  'It needs more than a plan has: 1,000 segments, or 10,000 erasures': [
    "catch-up.lua catchUp.catalog: call.ticket and call.ticket ~= countOf(keys, 'cataloguing')",
    "catch-up.lua catchUp.finish: countOf(keys, 'cataloguing') == 0",
    'sweep.ts #recordProgress: hasTakenAll(first, ids)',
    'sweep.ts hasTakenAll: Math.max(unlistedErasures.length, taken.length) < MAX_ERASURES',
  ],
  'It needs damage that no plan has: the loss of the catalog, of a journal file that counts, or of the keys of an old segment, or a foreign label':
    [
      'journal.ts #write: await this.#reconciler.checkLabel();',
      'steps.lua statusOf: not hasCatalog(keys)',
      'sweep-journal.ts isWhole: !states.some(hasGap)',
      'sweep-journal.ts isWhole: files.length === this.#ranges.size',
      'whole-chain.ts judgeSegments: !isAfter(segment.last, state.sealed)',
    ],
  'No plan lets contents expire before they are sealed, has a cold segment, or removes the error of an endpoint without its item':
    [
      'sweep-segments.ts clean: !isAfter(earliest(state.expired, state.tail), state.sealed)',
      'sweep.ts #recordProgress: isWhole',
      'sweep.ts #takeInventory: states.some(hasErasedReasons)',
    ],
  'It needs a snapshot of another history, or a copy that has lost an erasure with its count. The plans leave out the first, which is refused':
    [
      'whole-chain.ts #withLog: !isAfter(item.id, this.#inRedis)',
      'whole-chain.ts #withLog: !mayBeErased && !(await takeUnlisted())',
    ],
  'It keeps a missing or damaged segment out of the catalog. The ledger lets reads fail until the operator copies that file back, which always happens':
    [
      'whole-chain.ts #of: !found.has(rangeText(segment))',
      'whole-chain.ts #of: !isAfter(segment.last, earliest(state.left, state.sealed))',
      'whole-chain.ts judgeSegments: mayBeTrimmed',
    ],
  'It needs a damaged segment that wins against whole ones by its version, so a rewrite must be torn beside segments with other ranges':
    [
      'whole-chain.ts judgeSegments: !found.has(rangeText(segment))',
      'whole-chain.ts make: lost.some((range) => overlaps(range, segment))',
    ],
  'Another guard covers it in the simulation: a segment that cannot be read is replaced at once, and Redis refuses to trim the former one. A partly trimmed one cannot be replaced':
    ['trim.ts #relieve: !(await this.#deps.damage.check(state, segment))'],
  'It needs a late segment that a step could still commit, with an item whose erasure is swept. That sweep has sealed or rewritten its range, so the file must be of a lost history':
    [
      'late-files.ts #hasRemoved: (await new PartitionReader(store.keyspace, state).existing(keys)).length < keys.length',
      'late-files.ts #hasRemoved: keys.some(({ id }) => !isAfter(id, state.forgotten.last))',
      'late-files.ts unlessGone: isLost(error)',
      'sweep-segments.ts #compare: !comparison.unreadable.some((one) => overlaps(one, file))',
      'sweep-segments.ts #compare: !isAfter(last, now.sealed)',
      'sweep-segments.ts #compare: isAfter(last, now.tail)',
    ],
  'The simulation reads only the contents in the files, and not the keys that forgetting removes': [
    'sweep-segments.ts #rewrite: isAfter(id, forgotten.last)',
    'sweep.ts #takeInventory: states.some((state) => this.#journalRanges.hasForgotten(state))',
  ],
  'It needs an erasure that waits after the end of the log, as a longer catch-up leaves it if a shorter one finishes': [
    'sweep-segments.ts clean: !isAfter(id, state.sealed)',
    'sweep-segments.ts clean: sealedIds.length === erased.length',
  ],
  'It needs a sweep that deletes the sections of a large subscription while a catch-up reads them, so that catch-up must have been overtaken':
    ['restore-subscriptions.ts findLargeSubscriptions: listed.some((name) => !present.has(name))'],
  'It needs a second catch-up with a later journal file than the first. The ledger does not answer for confirmations that only a late file has':
    [
      "catch-up.lua catchUp.versions: redis.call('ZADD', confirmed, 'GT', 'CH', one[2], one[1]) == 1",
      'subscriptions.lua catchUp.subscriptionKey: stampOf(keys, call.name) ~= call.stamp',
    ],
  'It needs a trim beside a catch-up, by an archiver that knows no late journal file. If another catch-up trims, Redis refuses the plan':
    ['whole-chain.ts #withLog: isAfter(await reader.trimmed(), latest(state.left, segment.after))'],
  'The digest of the plan tells the same, unless an archiver of release 1.3.1 catches up, which notes none': [
    "catch-up.lua catchUp.catalog: isAfter(markOf(keys, 'trimmed'), call.planEnd)",
    "catch-up.lua catchUp.index: not redis.call('ZRANGEBYLEX', keys.catalog, '[' .. sortable(call.last), '+', 'LIMIT', 0, 1)[1]",
  ],
  'It needs two catch-ups whose plans have the same end and other items, which the first seeds do not reach': [
    "catch-up.lua catchUp.catalog: not isPlanned(keys, call) and countOf(keys, 'additions') ~= call.additions",
    'catch-up.lua catchUp.index: not isPlanned(keys, call)',
  ],
  'It needs three archivers at once: one raises the round of an older Redis between the states that two catch-ups read':
    ["catch-up.lua catchUp.finish: countOf(keys, 'olderUntil') > countOf(keys, 'round') and not call.wasOlder"],
  'Without it, a catch-up removes confirmed versions that it then restores. Only a second one beside it could lose them for good':
    ['catch-up.lua catchUp.forgetVersions: tonumber(first) < (tonumber(call.first) or math.huge)'],
  'It keeps a configuration when Redis and the newest journal file name different ones. The ledger does not answer for a change that only a late file has, and each archiver writes the present one again':
    [
      "archiver-store.ts restoreSetup: (await this.#runFor(state, round === undefined ? 'restoreSetup' : 'setup', args)) !== 1",
      'stored-setup.ts tidy: !hasStamp(file, setup)',
      'stored-setup.ts tidy: !hasStamp(one, stamp)',
    ],
  'The simulation gives up items only while no client works, so none expires or is saved again meanwhile': [
    "steps.lua steps.lose: isAfter(id, markOf(keys, 'expired'))",
    "steps.lua steps.lose: redis.call('HGET', index, digest) == id",
  ],
  'It needs a partition that is away from the first journal file or the start of a resize on, or a resize on several masters. The simulation has one':
    [
      'index-resize.ts #checkComplete: states.length < this.#context.store.keyspace.partitions',
      'index-resize.ts isDue: this.#checkComplete(states);',
      'index-resize.ts run: this.#checkComplete(states);',
      'journal.ts describe: !isDescribed()',
      "resize.lua resize.finishResize: call.resizes == countOf(keys, 'resizes')",
      "resize.lua resize.finishResize: countOf(keys, 'resizeAt') < countOf(keys, 'resizeEnd')",
    ],
  'It matters only with `versionOf`, or for a rollback, which the plans of `archive` do not have': [
    'catch-up.lua catchUp.index: afterIndexing(keys.index, call.buckets, digest, id)',
    'erased-heads.ts headsIn: !isLost(error)',
    'erased-heads.ts headsIn: isMissing(error)',
    'erased-heads.ts stillErased: flags[i] === 1',
    'erased-heads.ts tidyErasedHeads: replaced.length < 2 && !replaced.some(({ isStale }) => isStale)',
    'erased-heads.ts tidyErasedHeads: valid.length < heads.length',
  ],
  'Without it, a late step leaves a field in the counts that harms no item': [
    'resize.lua resize.moveEntries: not isResizing(keys)',
    "uploads.lua endUpload: not redis.call('HGET', keys.counts, 'archive')",
  ],
};
