-- Creates, moves and removes subscriptions, and does what operators ask for single items.
--
-- `resend` returns the state of the item, or:
--   'resent'          it comes again
--   'repeated'        an earlier call with this token has resent it
--   'already-resent'  another call has reopened it at `unlessSinceMs` or later

-- Exports:
local haltOf

do
  -- `call.from` is `now`, or the id after which to continue. `call.passed` has the instance's count of items up to that id.
  local function placeAt(part, call)
    local log, counts = part.log, countsOf(part.log)
    local isCounted = call.from ~= 'now' and not hasExpired(log, call.from)
    if call.from == 'now' then
      moveTo(part, lastIdIn(log), counts.saved)
    elseif isCounted then
      moveTo(part, call.from, math.min(counts.saved, call.passed[log.number + 1]))
    else
      moveTo(part, counts.expired, math.max(0, counts.saved - storedIn(log)))
    end
    setField(part, 'guessed', isCounted and 1)
  end

  -- Calls `change` for the partitions that are here, and returns the numbers of those that are done. In a Redis Cluster, it stops
  -- when the budget is spent. Elsewhere it must not, because the order queues span all partitions.
  local function eachPart(name, isDone, change)
    local numbers, hasChanged = {}, false
    for _, log in ipairs(allLogs) do
      local part = isHere(log) and partOf(log, name)
      if part and not isDone(part) and not (clock == '' and hasChanged and isSpent()) then
        change(part)
        hasChanged = true
      end
      if part and isDone(part) then numbers[#numbers + 1] = log.number end
    end
    return numbers
  end

  local function deleteKeys(part)
    if command('ZCARD', part.parked) + command('ZCARD', part.confirmed) > 0 then eraseFromJournal(part.log) end
    local keys = {}
    for i, name in ipairs(KEY_NAMES) do keys[i] = part[name] end
    command('DEL', unpack(keys))
  end

  function run.create(call)
    return eachPart(call.name, function(part) return part.pos end, function(part)
      -- Stored data can have keys of a removed subscription with this name.
      deleteKeys(part)
      placeAt(part, call)
      setField(part, 'replay', 0)
      setField(part, 'space', call.space)
      setField(part, 'createdMs', digits(now))
      if part.log.number == 0 then versions.begin(part) end
      local expired = countsOf(part.log).expired
      setMark(part, '0-0', call.from == '0-0' and expired ~= '0-0' and 'expired' or 'skipped')
      command('SADD', part.log.subs, call.name)
    end)
  end

  local function isForward(call)
    if call.from == 'now' then return true end
    for _, part in ipairs(partsOf(call.name)) do
      if isAfter(part.pos, call.from) then return false end
    end
    return true
  end

  -- `token` names this call, because a repetition must not begin again. sweep.lua does the rest.
  function run.seek(call)
    local direction = isForward(call) and 'forward' or 'back'
    local function hasSought(part) return not part.pos or command('HGET', part.state, 'token') == call.token end
    tell(call.name, DUE)
    return eachPart(call.name, hasSought, function(part)
      local before = part.pos
      setField(part, 'replay', part.replay + 1)
      placeAt(part, call)
      setField(part, 'token', call.token)
      setField(part, 'withdrawn', false)
      setField(part, 'sought', part.pos)
      setField(part, 'seeking', direction)
      if isAfter(part.pos, before) then setMark(part, before, 'skipped') else setMark(part, part.pos, 'unknown') end
      beginSweep(part)
    end)
  end

  function run.remove(call)
    return eachPart(call.name, function(part) return not part.pos end, function(part)
      deleteKeys(part)
      command('SREM', part.log.subs, call.name)
      for _, field in ipairs(FIELDS) do part[field] = false end
      part.passed, part.replay, part.space, part.datedMs = 0, 0, '', 0
    end)
  end

  function run.pause(call)
    for _, part in ipairs(partsOf(call.name)) do
      local untilMs = tonumber(command('HGET', part.state, 'paused') or 0)
      setField(part, 'paused', digits(math.max(untilMs, now + call.ms)))
      markDated(part)
    end
    return 1
  end

  -- The pause of a person, or nil. One with an end is in force by `paused` alone.
  function haltOf(part)
    local halted, timed, paused = unpack(command('HMGET', part.state, 'halted', 'timedHalt', 'paused'))
    local atMs, by = (halted or ''):match('^(%d+) (.*)$')
    if atMs then return { atMs = tonumber(atMs), by = by } end
    local sinceMs, untilMs, byWhom = (timed or ''):match('^(%d+) (%d+) %S+ (.*)$')
    if not sinceMs or tonumber(untilMs) <= now or tonumber(paused or 0) < tonumber(untilMs) then return nil end
    return { atMs = tonumber(sinceMs), by = byWhom, untilMs = tonumber(untilMs) }
  end

  -- Begins the pause of a person, or replaces its end.
  -- `token` names this call, because a repetition must not move the end.
  function run.halt(call)
    local untilMs = call.untilMs or call.forMs and now + call.forMs
    local function isDone(part)
      local stored = part.pos and command('HGET', part.state, untilMs and 'timedHalt' or 'halted')
      return not part.pos or stored and (not untilMs or stored:match('^%d+ %d+ (%S+)') == call.token)
    end
    tell(call.name, DUE)
    return eachPart(call.name, isDone, function(part)
      local before = haltOf(part)
      local atMs, by = digits(before and before.atMs or now), before and before.by or call.by
      -- A longer pause of a worker stays.
      local workerMs = not before and tonumber(command('HGET', part.state, 'paused') or 0) or 0
      setField(part, 'halted', not untilMs and atMs .. ' ' .. by)
      setField(part, 'timedHalt', untilMs and table.concat({ atMs, digits(untilMs), call.token, by }, ' ') or false)
      setField(part, 'paused', digits(math.max(workerMs, untilMs or NEVER_MS)))
      setField(part, 'haltMs', call.forMs and digits(call.forMs))
      markDated(part)
    end)
  end

  function run.resume(call)
    tell(call.name, DUE)
    local function runs(part) return not haltOf(part) and not command('HGET', part.state, 'paused') end
    return eachPart(call.name, runs, function(part)
      command('HDEL', part.state, 'halted', 'timedHalt', 'haltMs', 'paused')
    end)
  end

  -- Keeps what the push workers say about the endpoint.
  function run.endpoint(call)
    local part = partOf(logAt(0), call.name)
    if not part.pos then return 1 end
    local problem = call.problem
    if call.isNews then setField(part, 'endpoint', problem ~= '' and problem) end
    if call.isNews == false then problem = command('HGET', part.state, 'endpoint') or '' end
    setField(part, 'receiver', digits(now) .. ' ' .. problem)
    return 1
  end

  local CHANGED_AT_ONCE = 100

  -- Retries or drops parked items: those with these ids, or the next ones after `after`. Returns their ids, and the last one if
  -- there can be more.
  function run.unpark(call)
    local part = partOf(logAt(call.partition), call.name)
    local items, last = {}, nil
    if call.ids then
      for _, id in ipairs(call.ids) do items[#items + 1] = parkedAt(part, id) end
    else
      local records = list('ZRANGEBYLEX', part.parked, '(' .. sortable(call.after) .. '!', '+', 'LIMIT', 0, CHANGED_AT_ONCE)
      for i, record in ipairs(records) do items[i] = parkedIn(part, record) end
      last = #records == CHANGED_AT_ONCE and items[#items].id or nil
    end
    local ids = {}
    for _, item in ipairs(items) do
      if call.isRetry and hasExpired(part.log, item.id) then
        finish(item, 'expired')
      else
        if call.isRetry then reopen(item) else finish(item, 'dropped') end
        ids[#ids + 1] = item.id
      end
    end
    return { ids, last }
  end

  local function hurry(item)
    local tries = triesOf(item.part, item.id)
    if hasLease(item) then loseLease(item, tries) end
    postpone(item, tries, AT_ONCE)
  end

  local REOPENED_TTL_MS = 3600000

  -- Has the time at which a finished item was last resent. Its state cannot tell, because it is soon finished again.
  local function reopenedKey(part, call) return part.log.subs .. 'resent.' .. call.name .. '.' .. call.id end

  -- Makes one item due. A finished one only with `mayReopen`, because the instance must look at it first.
  local function resend(part, call)
    local state, item = find(part, call.id)
    if item and state ~= STATE.leased and hasExpired(part.log, call.id) then
      finish(item, 'expired')
      return STATE.finished
    elseif state == STATE.waiting then
      if item.score ~= READY then hurry(item) end
    elseif state == STATE.parked then
      reopen(item)
    elseif state ~= STATE.finished or not call.mayReopen then
      return state
    elseif isAfter(call.id, part.pos) then
      command('ZREM', part.endings, withdrawalOf(call.id))
    else
      reopenInOrder(itemOf(part, call.id, call.key))
      -- Shown when it is finished again. Any other end replaces it.
      setEnding(part, call.id, 'done')
    end
    if state == STATE.finished then command('SET', reopenedKey(part, call), digits(now), 'PX', REOPENED_TTL_MS) end
    return 'resent'
  end

  local RESENT_TTL_MS = 86400000

  -- `token` names a request, whose repetition must not deliver an item that is done by then.
  function run.resend(call)
    local part = sweptPartOf(call.partition, call.name)
    if not part.pos then return STATE.unread end
    local record = call.token and part.log.subs .. 'resent.' .. call.token
    local ids = record and command('GET', record) or ' '
    if ids:find(' ' .. call.id .. ' ', 1, true) then return 'repeated' end
    local reopenedMs = call.unlessSinceMs and command('GET', reopenedKey(part, call))
    if reopenedMs and tonumber(reopenedMs) >= call.unlessSinceMs then return 'already-resent' end
    local outcome = resend(part, call)
    if record and outcome == 'resent' then command('SET', record, ids .. call.id .. ' ', 'PX', RESENT_TTL_MS) end
    return outcome
  end

  -- Delivers finished and parked items again, in this order. The others come anyway.
  function run.replay(call)
    for _, one in ipairs(call.items) do
      local part = sweptPartOf(one.partition, call.name)
      local state, item
      if part.pos and not isAfter(one.id, part.pos) then state, item = find(part, one.id) end
      if isWithdrawn(part, one.id) then
        command('ZREM', part.endings, withdrawalOf(one.id))
      elseif state == STATE.parked then
        reopen(item)
      elseif state == STATE.finished then
        readmit(itemOf(part, one.id, keyAfter(part, one)))
        -- Shown when it is finished again. Under the same filter, its mark says that already.
        if outcomeOf(part, one.id) ~= call.filterText then setEnding(part, one.id, 'done') end
      end
    end
    return 1
  end

  -- Parks an item that waits for its next attempt. Returns its state after that.
  function run.park(call)
    local part = sweptPartOf(call.partition, call.name)
    if not part.pos then return STATE.unread end
    local state, item = find(part, call.id)
    if state ~= STATE.waiting then return state end
    if command('ZCARD', part.parked) >= maxWaiting then return 'too-many-parked' end
    local tries = triesOf(part, call.id)
    if hasLease(item) then loseLease(item, tries) end
    if item.score == READY then tries.uncounted = tries.serial end
    park(item, tries, 'parked by an operator', call.holdsKey)
    return STATE.parked
  end

  -- Finishes an item that no worker has. Returns 'dropped', also to a repetition of this call, or else its state.
  function run.drop(call)
    local part = sweptPartOf(call.partition, call.name)
    if not part.pos then return STATE.unread end
    if call.isWanted and find(part, call.id) == STATE.unread then withdraw(part, call.id) end
    local state, item = find(part, call.id)
    local mayDrop = item and state ~= STATE.leased
    if mayDrop then finish(item, 'dropped') end
    local isDropped = mayDrop or state == STATE.finished and outcomeOf(part, call.id) == 'dropped'
    return isDropped and 'dropped' or state
  end

  -- Makes some of the items due that wait for a retry, and ends the pause of a worker. Returns how many, and how many are left.
  function run.resendWaiting(call)
    local part = partOf(logAt(call.partition), call.name)
    if part.pos and not haltOf(part) then setField(part, 'paused', false) end
    tell(call.name, DUE)
    local items = notDueIn(part, math.min(call.most, CHANGED_AT_ONCE))
    for _, item in ipairs(items) do postpone(item, triesOf(part, item.id), now) end
    return { #items, countNotDue(part) }
  end

  -- Removes what a subscription knows of an erased item, because reasons can quote the content. Frees its order key, too.
  local function forgetRead(part, ids)
    local keys = list('HMGET', part.keys, unpack(ids))
    -- Usually all are finished. Only an item with a key can be queued.
    local hasUnfinished = command('ZCARD', part.open) + command('ZCARD', part.parked) > 0
    for i, id in ipairs(ids) do
      local state, item
      if hasUnfinished or keys[i] then state, item = find(part, id) end
      if state == STATE.leased then
        local tries = triesOf(part, id)
        tries.isErased = true
        storeTries(part, id, tries)
      elseif item then
        finish(item, nil)
      end
    end
  end

  function run.forget(call)
    local part = sweptPartOf(call.partition, call.name)
    if not part.pos then return 1 end
    local isForgotten, withdrawals, read, passed = {}, {}, {}, part.passed
    for i, item in ipairs(call.items) do
      isForgotten[item.id], withdrawals[i] = true, withdrawalOf(item.id)
      if not isAfter(item.id, part.pos) then
        read[#read + 1] = item.id
      elseif item.wasErased then
        passed = passed + 1
      end
    end
    if passed ~= part.passed then moveTo(part, part.pos, passed) end
    if #read > 0 then forgetRead(part, read) end
    command('ZREM', part.endings, unpack(withdrawals))
    for _, attempt in ipairs(list('XRANGE', part.failures, '-', '+')) do
      if isForgotten[attempt[2][2]] then command('XDEL', part.failures, attempt[1]) end
    end
    return 1
  end

  -- Replaces the reasons of an item that stays, because they can quote another person.
  function run.redact(call)
    local part = partOf(logAt(call.partition), call.name)
    local parked = parkedAt(part, call.id)
    if parked then
      noteEdit(part)
      command('ZREM', part.parked, parked.record)
      command('ZADD', part.parked, 0, parked.record:match('^%S+ %d+ %S* ') .. call.text)
    end
    -- Also if it is no longer parked: a journal file from that time can still exist.
    eraseFromJournal(part.log)
    if #attemptsOf(part, call.id) == 0 then return 1 end
    -- A new stream, because XDEL only flags an entry, and a snapshot would keep its bytes.
    local attempts = list('XRANGE', part.failures, '-', '+')
    command('DEL', part.failures)
    for _, attempt in ipairs(attempts) do
      local fields = attempt[2]
      if fields[2] == call.id and fields[6] ~= 'done' then fields[6] = call.text end
      command('XADD', part.failures, attempt[1], unpack(fields))
    end
    return 1
  end

  -- The secret of receipts, which is created by the first call.
  function run.secret(call)
    command('HSETNX', call.meta, 'receipts', call.secret)
    local fields = list('HGETALL', call.meta)
    for i = 1, #fields, 2 do
      if fields[i] == 'receipts' then return fields[i + 1] end
    end
  end
end
