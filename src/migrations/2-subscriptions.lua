-- Further calls of the delivery script, for 2-subscriptions.ts. That file has their arguments and replies.
--
-- Release 0.3.0 opens items before it applies `where`, counts those that it leaves out as done, rounds numbers in order keys,
-- and writes neither `keys` nor outcomes. In a part that it has moved, `former` is the position that it has reached.

do
  local AT_ONCE = 100
  local PAUSE_MS = 3000

  -- The same as release 1.3.1 does, which can work beside this step until `former` is gone.
  local function adopt(part)
    local replay, known = (part.own or '0 0-0'):match('^(%d+) (%S+)$')
    if not part.own or tonumber(replay) ~= part.replay then
      -- It has created the subscription, or used `seek`.
      known = '0-0'
      command('DEL', part.endings)
    end
    setMark(part, known, 'unknown')
    setField(part, 'former', part.pos)
    setField(part, 'unindexed', 1)
    if command('HGET', part.state, 'done') then setField(part, 'formerDone', 1) end
    moveTo(part, part.pos, part.passed)
  end

  function run.adopt(call)
    local numbers = {}
    for _, log in ipairs(allLogs) do
      local part = isHere(log) and readPart(log, call.name)
      if part and part.pos then
        if not isOwn(part) then adopt(part) end
        numbers[#numbers + 1] = log.number
      end
    end
    return numbers
  end

  -- Each returns some items, and the next cursor unless they are the last ones.
  local pages = {}

  function pages.queues(part, cursor)
    local members, items = list('ZRANGEBYLEX', part.lanes, cursor or '-', '+', 'LIMIT', 0, AT_ONCE), {}
    for i, member in ipairs(members) do items[i] = queuedIn(part.name, member) end
    return items, #members == AT_ONCE and '(' .. members[#members]
  end

  function pages.open(part, cursor)
    local nextCursor, found = unpack(command('ZSCAN', part.open, cursor or '0', 'COUNT', AT_ONCE))
    local items = {}
    for i = 1, #found, 2 do items[#items + 1] = itemIn(part, found[i], found[i + 1]) end
    return items, nextCursor ~= '0' and nextCursor
  end

  function pages.parked(part, cursor)
    local records, items = list('ZRANGEBYLEX', part.parked, cursor or '-', '+', 'LIMIT', 0, AT_ONCE), {}
    for i, record in ipairs(records) do items[i] = parkedIn(part, record) end
    return items, #records == AT_ONCE and '(' .. sortable(records[#records]) .. '!'
  end

  local function isOld(item) return item.part.former and not isAfter(item.id, item.part.former) end

  -- What a worker has tried, or an operator has asked for, stays whatever the filter says.
  local function isUndecided(item)
    return isOld(item) and not triesOf(item.part, item.id).isSeen and not parkedAt(item.part, item.id)
  end

  -- Its mark is `unknown`, so it needs an ending to look done one day: a filter that wants it. Any other end replaces that.
  local function prepareEnding(item)
    local ending = afterId(memberWith(item.part.endings, sortable(item.id)))
    if ending and ending ~= 'unknown' then return end
    setEnding(item.part, item.id, '{"space":' .. cjson.encode(item.part.space) .. ',"where":{}}')
  end

  function run.index(call)
    local items, cursor = pages[call.among](sweptPartOf(call.partition, call.name), call.cursor)
    for i, item in ipairs(items) do
      if item.key ~= '' then command('HSET', item.part.keys, item.id, item.key) end
      if isOld(item) then prepareEnding(item) end
      items[i] = { item.part.log.number, item.id, item.key, isUndecided(item) and 1 or 0 }
    end
    return { items, cursor or nil }
  end

  -- Its former queue gets no turn here, or the next item of the same number could overtake this one.
  local function moveToQueue(item, key)
    local part, queues = item.part, queuesOf(item.part.name)
    if command('ZREM', queues, queueMemberOf(item)) == 0 then return false end
    noteEdit(part)
    if item.score then command('ZREM', part.open, memberOf(item)) end
    item.key = key
    command('ZADD', queues, 0, queueMemberOf(item))
    command('HSET', part.keys, item.id, key)
    if item.score then command('ZADD', part.open, item.score, memberOf(item)) end
    if item.record then
      local head, reason = item.record:match('^(%S+ %d+ )%S*( .*)$')
      command('ZREM', part.parked, item.record)
      command('ZADD', part.parked, 0, head .. key .. reason)
    end
    return true
  end

  local function giveTurnIfFirst(item)
    local name = item.part.name
    if memberWith(queuesOf(name), item.key) ~= queueMemberOf(item) then return end
    for _, member in ipairs(membersInQueue(item)) do
      local other = withScore(queuedIn(name, member))
      if other.score or parkedAt(other.part, other.id) then return end
    end
    dequeue(item)
  end

  -- Release 1.3.1 adds new items to a rounded queue for as long as that exists, so it could keep one from ever getting empty.
  local function pause(home)
    if tonumber(command('HGET', home.state, 'paused') or 0) > now + PAUSE_MS then return end
    command('HSET', home.state, 'paused', digits(now + PAUSE_MS), 'pausedByMigration', digits(now + PAUSE_MS))
    markDated(home)
  end

  local function endPause(part)
    local paused, ours = unpack(command('HMGET', part.state, 'paused', 'pausedByMigration'))
    if paused == ours then setField(part, 'paused', false) end
    setField(part, 'pausedByMigration', false)
  end

  function run.correct(call)
    local handled, moved = 0, 0
    for _, one in ipairs(call.items) do
      local _, item = find(sweptPartOf(one.partition, call.name), one.id)
      if item and one.isUnwanted and isUndecided(item) then
        finish(item, 'filtered')
      elseif item and item.key ~= '' and hasQueues() then
        if item.key == one.roundedKey and moveToQueue(item, one.key) then moved = moved + 1 end
        giveTurnIfFirst(item)
      end
      handled = handled + 1
      if isSpent() then break end
    end
    if moved > 0 then pause(partOf(logOf[0], call.name)) end
    return { handled, moved }
  end

  function run.endAdoption(call)
    local part = partOf(logAt(call.partition), call.name)
    endPause(part)
    setField(part, 'unindexed', false)
    if call.isCorrected then setField(part, 'former', false) end
    return 1
  end
end
