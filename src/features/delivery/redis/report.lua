-- Reads the state of subscriptions and of their items. Writes nothing but the rest of a `seek`. delivery-calls.ts describes the replies.

-- Exports only its calls in `run`.
do
  function run.names(call) return list('SMEMBERS', logAt(call.partition).subs) end

  function run.space(call)
    local part = partOf(logAt(call.partition), call.name)
    return part.pos and { part.space } or {}
  end

  local SAMPLED = 50

  -- When the oldest open item was saved. If there are many: among those that have failed for the longest time, those that are
  -- due, and those whose lease ends first.
  local function oldestOpenIn(part)
    local oldestMs = nil
    for _, from in ipairs({ '-inf', -now, '(0' }) do
      for _, member in ipairs(list('ZRANGEBYSCORE', part.open, from, '+inf', 'LIMIT', 0, SAMPLED)) do
        oldestMs = math.min(oldestMs or math.huge, (numbersOf(member)))
      end
    end
    return oldestMs
  end

  -- The last one first. Such an attempt has failed, but is noted only when the item is taken again.
  local function endedLeasesIn(part, most)
    return itemsIn(part, 'ZREVRANGEBYSCORE', part.open, now, '(0', 'WITHSCORES', 'LIMIT', 0, most)
  end

  -- An ended lease counts only once its item is taken again. Until then, the last reason that a worker gave stays visible.
  -- Timeouts are known by the reasons that the push workers give, and count while their item is unfinished.
  local function addFailures(state, part)
    state.timeouts, state.proxyTimeouts = 0, 0
    for _, attempt in ipairs(list('XREVRANGE', part.failures, '+', '-', 'COUNT', SAMPLED)) do
      local id, outcome = attempt[2][2], attempt[2][6]
      if outcome ~= 'done' and not state.lastFailure then
        state.lastFailure = { atMs = endMsOf(attempt), itemId = id .. '-' .. part.log.number, reason = outcome }
      end
      local name = outcome:find('^no answer within ') and 'timeouts' or outcome:find('^status 5[02]4') and 'proxyTimeouts'
      if name and command('HGET', part.tried, id) then
        state[name] = state[name] + 1
        state.timedOutSeconds = math.max(state.timedOutSeconds or 0, tonumber(outcome:match('^no answer within (%d%d?%d?) s') or 0))
      end
    end
  end

  -- If the queues are full: the first item of the key in their middle, which is the longest queue if one has most items.
  local function queuesIn(part, partitions)
    local length = command('ZCARD', part.lanes)
    local full = isFullOfVersions(part) and maxWaiting or length >= maxWaiting * partitions and length
    if not full then return { length = length } end
    local middle = length - math.ceil(full / 2)
    local first = firstInQueue(queuedIn(part.name, command('ZRANGE', part.lanes, middle, middle)[1]))
    return { length = length, heldBy = first.id .. '-' .. first.part.log.number }
  end

  local COUNTED = {
    'missed', 'done', 'filtered', 'keyless', 'rate', 'paused', 'formerDone', 'missedDismissed', 'missedWanted',
    'skipped', 'marked', 'tied', 'unversioned', 'forgottenEarly',
  }

  local function stateOf(part, partitions)
    local state = { partition = part.log.number, pos = part.pos, isGuessed = part.guessed ~= false }
    for i, value in ipairs(command('HMGET', part.state, unpack(COUNTED))) do
      state[COUNTED[i]] = math.ceil(tonumber(value or 0))
    end
    state.halt = haltOf(part)
    if state.halt then state.paused = 0 end
    local expired, missed = expiredIn(part)
    local open = command('ZCARD', part.open)
    state.missed = state.missed + missed
    state.unread = math.max(0, countsOf(part.log).saved - part.passed - expired)
    if state.unread > 0 then
      state.own = countOwn(part, expired > 0 and countsOf(part.log).expired or part.pos)
      state.unread = math.max(0, state.unread - state.own)
    end
    -- A pull has applied a filter here, and Redis has all entries that follow. See unread-items.ts.
    local counts = countsOf(part.log)
    if state.unread > 0 and part.filter and not isAfter(counts.trimmed, part.pos) then
      state.log = { saved = counts.saved, deleted = counts.deleted, expired = counts.expired }
    end
    state.leased = open > 0 and countLeased(part) or 0
    state.waiting = open - state.leased
    state.parked = command('ZCARD', part.parked)
    state.oldestParkedMs = state.parked > 0 and numbersOf(command('ZRANGE', part.parked, 0, 0)[1]) or nil
    state.limit = open + state.parked >= maxWaiting and limitIn(part) or nil
    state.oldestOpenMs = open > 0 and oldestOpenIn(part) or nil
    addFailures(state, part)
    if part.log.number == 0 or part.hasObjects then state.queues = queuesIn(part, partitions) end
    if part.log.number == 0 then
      state.objects = command('ZCARD', part.confirmed)
      state.versionsLostMs = versions.recentDoubtOf(part)
      local atMs, problem = (command('HGET', part.state, 'receiver') or ''):match('^(%d+) (.*)$')
      state.endpoint = atMs and { ageMs = math.abs(now - atMs), problem = problem }
    end
    state.nowMs = now
    return state
  end

  function run.state(call)
    local states = {}
    for _, number in ipairs(call.partitions) do
      if logOf[number] and isHere(logOf[number]) then
        local part = partOf(logOf[number], call.name)
        states[#states + 1] = { number, part.pos and cjson.encode(stateOf(part, #allLogs)) or 'null' }
        if isSpent() then break end
      end
    end
    return states
  end

  function run.parked(call)
    local part, page = partOf(logAt(call.partition), call.name), {}
    local records = list('ZRANGEBYLEX', part.parked, '(' .. sortable(call.after) .. '!', '+', 'LIMIT', 0, call.limit)
    for i, record in ipairs(records) do
      local at, reason = record:match('^%S+ (%d+) %S* (.*)$')
      page[i] = { idAt(record), tonumber(at), attemptNumber(triesOf(part, idAt(record))), reason }
    end
    return page
  end

  local REPEATS_AT_ONCE = 1000

  -- See add-answers.lua. Also returns the last note that it has read, if there can be more.
  function run.repeats(call)
    local notes = list('XRANGE', logAt(call.partition).subs .. 'repeats', '(' .. call.after, '+', 'COUNT', REPEATS_AT_ONCE)
    local found = {}
    for _, note in ipairs(notes) do
      local fields = note[2]
      if fields[2] == call.id then found[#found + 1] = { numbersOf(note[1]), tonumber(fields[4]), tonumber(fields[6]) } end
    end
    return { found, #notes == REPEATS_AT_ONCE and notes[#notes][1] or nil }
  end

  function run.newestParked(call)
    local part, page = partOf(logAt(call.partition), call.name), {}
    local from = call.before and '(' .. sortable(call.before) or '+'
    for i, record in ipairs(list('ZRANGE', part.parked, from, '-', 'BYLEX', 'REV', 'LIMIT', 0, call.limit)) do
      local at, reason = record:match('^%S+ (%d+) %S* (.*)$')
      page[i] = { idAt(record), tonumber(at), reason }
    end
    return page
  end

  function run.open(call)
    local cursor, found = unpack(command('ZSCAN', partOf(logAt(call.partition), call.name).open, call.cursor, 'COUNT', 1000))
    local ids = {}
    for i = 1, #found, 2 do ids[#ids + 1] = found[i]:match('^%S+') end
    spend(#ids)
    return { cursor, ids }
  end

  function run.failures(call)
    local part, failures = partOf(logAt(call.partition), call.name), {}
    for _, attempt in ipairs(list('XRANGE', part.failures, '-', '+')) do
      if attempt[2][6] ~= 'done' then failures[#failures + 1] = { attempt[2][2], endMsOf(attempt), attempt[2][6] } end
    end
    for _, item in ipairs(endedLeasesIn(part, maxWaiting)) do failures[#failures + 1] = { item.id, dueMsOf(item), NO_RESPONSE } end
    return failures
  end

  -- Also if its lease has ended without a response, or if a worker has put it off, as push does while an endpoint is down.
  local function isFailing(item)
    if not item or not item.score or item.score == READY then return false end
    local tries = triesOf(item.part, item.id)
    return tries.since ~= 0 or tries.isSeen and item.score < -AT_ONCE or hasEndedLease(item)
  end

  local function stateOfItem(part, id)
    local state, item = find(part, id)
    local dueMs = item and item.score and dueMsOf(item) or 0
    local outcome = state == STATE.finished and outcomeOf(part, id)
    local by = state ~= STATE.unread and versions.overtakerOf(part, id) or nil
    return { state, dueMs > AT_ONCE and dueMs or 0, outcome or 'unknown', isFailing(item) and 1 or 0, by }
  end

  function run.states(call)
    local part, states = sweptPartOf(call.partition, call.name), {}
    if not part.pos then return states end
    for i, id in ipairs(call.ids) do states[i] = stateOfItem(part, id) end
    return states
  end

  -- The last noted failure of each item that has one.
  local function lastFailuresIn(part)
    local last = {}
    for _, attempt in ipairs(list('XRANGE', part.failures, '-', '+')) do
      if attempt[2][6] ~= 'done' then last[attempt[2][2]] = { endMsOf(attempt), attempt[2][6] } end
    end
    return last
  end

  function run.troubles(call)
    local part, troubles, noted = sweptPartOf(call.partition, call.name), {}, nil
    if not part.pos then return troubles end
    for i, id in ipairs(call.ids) do
      local state, item = find(part, id)
      local attempts = attemptNumber(triesOf(part, id)) - (state == STATE.leased and 1 or 0)
      if state == STATE.parked then
        local at, reason = item.record:match('^%S+ (%d+) %S* (.*)$')
        troubles[i] = { state, attempts, tonumber(at), reason }
      elseif not isFailing(item) then
        troubles[i] = {}
      elseif hasEndedLease(item) then
        troubles[i] = { 'failing', attempts, dueMsOf(item), NO_RESPONSE }
      else
        noted = noted or lastFailuresIn(part)
        troubles[i] = { 'failing', attempts, unpack(noted[id] or {}) }
      end
    end
    return troubles
  end

  function run.history(call)
    local part = sweptPartOf(call.partition, call.name)
    if not part.pos then return {} end
    local state, dueMs, outcome, _, by = unpack(stateOfItem(part, call.id))
    local attempts = {}
    for i, attempt in ipairs(attemptsOf(part, call.id)) do
      attempts[i] = { endMsOf(attempt), tonumber(attempt[2][4]), attempt[2][6] }
    end
    local _, item = find(part, call.id)
    if item and hasEndedLease(item) then
      attempts[#attempts + 1] = { dueMsOf(item), attemptNumber(triesOf(part, call.id)), NO_RESPONSE }
    end
    return { state, dueMs, outcome, attempts, by }
  end
end
