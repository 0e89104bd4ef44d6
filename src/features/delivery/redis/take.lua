-- Hands out items under a lease. New items come from the offer of the instance, which has read and judged them.
--
-- Returns one of:
--   {'taken', ...}  see `TakeReply` in delivery-calls.ts
--   {'missing'}     the subscription must be created first
--   {'elsewhere'}   it belongs to another space, waits for a migration, or no partition is here
--   {'busy'}        the call has continued other work, and must be repeated

-- Exports:
local handOut
-- The last second that has a date with four digits.
local NEVER_MS = 253402300799000
-- Of all calls together, see run.lua.
local handedOut = {}

do
  -- After so many leases in a row without a response, an item may be what kills its workers. It is then on trial: alone in its
  -- pull, and one such item at a time, so that the others get through.
  local SILENT_BEFORE_TRIAL = 2
  local TRIAL_MS = { max = 30000, retry = 1000 }

  -- How many items the limits allow, the limit that allows no more, and the rest of a pause in ms.
  local function capacityFor(call, parts, byRate, pausedMs)
    if pausedMs > now then return 0, 'pause', pausedMs - now end
    local capacity, limit = math.huge, ''
    if call.leased then
      capacity, limit = call.leased, 'concurrency'
      for _, part in ipairs(parts) do capacity = capacity - countLeased(part) end
    end
    if call.hasTurn and capacity > 1 then capacity, limit = 1, '' end
    if byRate and rate.capacity(byRate) < capacity then capacity, limit = rate.capacity(byRate), 'rate' end
    return math.max(0, capacity), limit, 0
  end

  -- Returns a function that returns the next item of the parts, or nil. Each part gets its turn to be the first.
  local function fromParts(take, itemsOf)
    local items, at, visited = {}, 0, 0
    return function()
      while at == #items and visited < #take.parts do
        visited = visited + 1
        local part = take.parts[(visited + now) % #take.parts + 1]
        take.due[part] = take.due[part] or countDue(part)
        items, at = take.due[part] > 0 and itemsOf(part, take.capacity) or {}, 0
      end
      if at == #items then return nil end
      at = at + 1
      return items[at]
    end
  end

  -- An offer is void if it would leave a gap after `seek`, or if an item may have been erased since it was read.
  local function isValid(offer, name)
    for _, read in ipairs(offer.logs) do
      local log = logOf[read.partition]
      if not log or not isHere(log) or isAfter(read.from, partOf(log, name).pos) then return false end
      if read.deleted and read.deleted ~= countsOf(log).deleted then return false end
    end
    return true
  end

  -- Each mark needs the text of its filter. The instance sends it only on request.
  local function hasFilter(call, parts)
    for _, part in ipairs(parts) do
      if part.filter ~= call.filter then
        if not call.filterText then return false end
        setMark(part, part.pos, call.filterText)
        setField(part, 'filter', call.filter)
      end
    end
    return true
  end

  local function isBlocked(take, part)
    if take.blocked[part] == nil then take.blocked[part] = limitIn(part) ~= nil end
    return take.blocked[part]
  end

  local function isQueueFull(take)
    take.queued = take.queued or command('ZCARD', queuesOf(take.call.name))
    return take.queued >= maxWaiting * #take.parts
  end

  -- Follows one step of the offer. Returns an item to lease or nil, and whether the offer ends here.
  local function follow(take, step)
    local part = partOf(logOf[step.partition], take.call.name)
    local isOrdered = take.call.isOrdered
    if step.from ~= part.pos then
      -- Another instance was here first, or a limit has stopped this partition.
      return nil, (isOrdered or not take.blocked[part]) and isAfter(step.id, part.pos)
    elseif step.unwanted or isWithdrawn(part, step.id) then
      return passOver(part, step.id, step.unwanted or 1)
    elseif delay.holdsBack(take, part, step.id) then
      return nil, true
    elseif isBlocked(take, part) then
      return nil, isOrdered
    elseif step.key == '' then
      if isOrdered then count(part, 'keyless', 1) end
    elseif isOfObject(step.key) then
      -- Their limit is that of the partition, see `limitIn`.
    elseif isQueueFull(take) then
      take.limit = 'order-queue'
      return nil, true
    else
      take.queued = take.queued + 1
    end
    return admit(part, step.id, keyAfter(part, step))
  end

  -- Reads only as far as items are needed: later ones are judged by the filter of their time.
  local function fromOffer(take, steps)
    local at = 0
    return function()
      while at < #steps and not (at > 0 and isSpent()) do
        at = at + 1
        spend(1)
        local item, isOver = follow(take, steps[at])
        if isOver then at = #steps end
        if item then return item end
      end
    end
  end

  local function isTrialRunning(take)
    if take.hasTrial then return true end
    local untilMs, number, member = (command('HGET', take.parts[1].state, 'trial') or ''):match('^(%d+) (%d+) (.*)$')
    local log = untilMs and tonumber(untilMs) > now and logOf[tonumber(number)]
    return log and isHere(log) and isLeased(withScore(itemIn(partOf(log, take.call.name), member)))
  end

  local function beginTrial(take, item)
    take.hasTrial, item.isOnTrial = true, true
    setField(take.parts[1], 'trial', digits(now + TRIAL_MS.max) .. ' ' .. item.part.log.number .. ' ' .. memberOf(item))
  end

  -- Called only when a retry is due, so that other takes pay nothing for the count.
  local function hasCapacityForRetry(take)
    if not take.retryCapacity then
      take.retryCapacity = take.call.leasedRetries or math.huge
      for _, part in ipairs(take.call.leasedRetries and take.parts or {}) do
        take.retryCapacity = take.retryCapacity - countLeasedRetries(part)
      end
    end
    return take.retryCapacity > 0
  end

  local function nextRetry(take, isPullEmpty)
    if take.holdsRetries then return nil end
    for item in take.nextDueAgain do
      take.holdsRetries = not hasCapacityForRetry(take)
      if take.holdsRetries then return nil end
      local tries = triesOf(item.part, item.id)
      item.tries, item.isRetry = tries, true
      if hasLease(item) then loseLease(item, tries) end
      local earlier = giveWay(item, tries)
      if earlier then return earlier end
      -- It is not to blame for a silence that it has shared with others.
      item.mayBeParked = tries.silent == 0 or tries.silent > SILENT_BEFORE_TRIAL or isAlone(item)
      if tries.silent < SILENT_BEFORE_TRIAL then return item end
      local isWaiting = isTrialRunning(take)
      if isPullEmpty and not isWaiting then
        beginTrial(take, item)
        return item
      end
      postpone(item, tries, isWaiting and now + TRIAL_MS.retry or now)
      -- The other half is for new items, which would otherwise come one by one, too.
      if isHalfSpent() then return nil end
    end
  end

  local function nextFresh(take)
    local item = take.nextReady()
    if not item then return take.nextOffered() end
    item.tries = triesOf(item.part, item.id)
    return item
  end

  -- Retries and fresh items take turns, so that neither kind delays the other.
  local function choose(take, pull)
    local items, retries = {}, 0
    while #items < pull.max and take.capacity > 0 do
      local mayRetry = retries < pull.maxRetries
      local item = mayRetry and take.isRetryTurn and nextRetry(take, #items == 0)
      item = item or nextFresh(take) or mayRetry and nextRetry(take, #items == 0)
      if not item then break end
      items[#items + 1], take.capacity, take.isRetryTurn = item, take.capacity - 1, not item.isRetry
      if item.isRetry then retries, take.retryCapacity = retries + 1, take.retryCapacity - 1 end
      if item.isOnTrial then break end
    end
    return items
  end

  local FIRST = { serial = 1, uncounted = 0, since = 0 }

  -- Leases the items of one pull. Returns a line for each, see `takenIn` in delivery-calls.ts.
  function handOut(items, pull)
    local lines = {}
    for i, item in ipairs(items) do
      local part, tries = item.part, item.tries or FIRST
      lease(item, item.tries, now + pull.leaseMs, #items == 1)
      local flags = (item.isRetry and 'r' or '') .. (item.mayBeParked and 'p' or '')
      local attempt = table.concat({ part.log.number, item.id, tries.serial, part.replay, item.key }, ' ')
      handedOut[#handedOut + 1] = part.name .. ' ' .. attempt
      lines[i] = string.format('%s %d %.0f %s', attempt, attemptNumber(tries), tries.since, flags)
    end
    return table.concat(lines, '\n')
  end

  -- Returns whether none are left. The versions of objects keep their order without an order key.
  local function dissolveQueues(name)
    local members = hasQueues() and list('ZRANGEBYLEX', queuesOf(name), '-', '(v', 'LIMIT', 0, SWEPT_AT_ONCE) or {}
    for _, member in ipairs(members) do dissolve(queuedIn(name, member)) end
    return #members < SWEPT_AT_ONCE
  end

  -- At the end of a log, `passed` is known again after an estimate.
  local function correctPassed(offer, name)
    for _, read in ipairs(offer.logs) do
      local part = partOf(logOf[read.partition], name)
      local isAtEnd = read.saved and not isAfter(read.last, part.pos)
      local passed = math.min(countsOf(part.log).saved, math.max(part.passed, isAtEnd and read.saved or 0))
      if passed ~= part.passed then moveTo(part, part.pos, passed) end
      if isAtEnd and part.guessed then setField(part, 'guessed', false) end
    end
  end

  local function takeFrom(take)
    local call, parts = take.call, take.parts
    local pausedMs, halted = unpack(command('HMGET', parts[1].state, 'paused', 'halted'))
    local byRate = call.perSecond and rate.read(parts[1], call.perSecond)
    local allowed, limit, waitMs = capacityFor(call, parts, byRate, halted and NEVER_MS or tonumber(pausedMs or 0))
    local asked = 0
    for _, pull in ipairs(call.pulls) do asked = asked + pull.max end
    local capacity = math.min(asked, allowed)
    take.capacity = capacity

    take.needsFilter = not hasFilter(call, parts)
    local offer = not take.needsFilter and call.offer and isValid(call.offer, call.name) and call.offer
    take.nextOffered = fromOffer(take, offer and offer.steps or {})
    take.nextReady = fromParts(take, call.gathers and delay.gather(take, offer) or readyIn)
    take.nextDueAgain = fromParts(take, dueAgainIn)
    -- All are chosen first, because a short lease would make an item due again at once.
    local chosen = {}
    for i, pull in ipairs(call.pulls) do chosen[i] = choose(take, pull) end
    for i, pull in ipairs(call.pulls) do take.pulls[i] = handOut(chosen[i], pull) end
    if offer then correctPassed(offer, call.name) end

    local handed = capacity - take.capacity
    if byRate and capacity > 0 then rate.spend(byRate, handed, handed == capacity) end
    if handed == allowed then
      take.limit, take.waitMs = limit, limit == 'rate' and rate.waitMs(byRate) or waitMs
    end
  end

  -- For a rate that cannot be divided among the masters of a Redis Cluster, partition 0 gives out turns for one item. Returns 0
  -- for a turn, or how long to wait for the next one.
  function run.turn(call)
    local home = partOf(logAt(0), call.name)
    if not home.pos then return 0 end
    local byRate = rate.read(home, call.perSecond)
    if rate.capacity(byRate) == 0 and not call.isUnused then return rate.waitMs(byRate) end
    rate.spend(byRate, call.isUnused and -1 or 1, not call.isUnused)
    return 0
  end

  local function isSeeking(parts)
    for _, part in ipairs(parts) do
      if part.seeking then return true end
    end
    return false
  end

  -- Without open items, nothing is due or leased anywhere. A narrow offer then needs only its own part, and the first one, which
  -- has the limits. Nil if the take needs all.
  local function narrowParts(call)
    if not (call.offer and call.offer.isNarrow and hasQueues()) then return nil end
    for _, log in ipairs(allLogs) do
      if command('ZCARD', log.subs .. call.name .. ':open') > 0 then return nil end
    end
    local parts, number = { partOf(logOf[0], call.name) }, call.offer.logs[1].partition
    if number ~= 0 then parts[2] = partOf(logOf[number], call.name) end
    for _, part in ipairs(parts) do
      if not part.pos or part.seeking or part.filter ~= call.filter then return nil end
    end
    return parts
  end

  function run.take(call)
    local narrow = narrowParts(call)
    local parts, here = narrow or partsOf(call.name), 0
    for _, log in ipairs(allLogs) do here = here + (isHere(log) and 1 or 0) end
    if not narrow and #parts < here then return { 'missing' } end
    if #parts == 0 or parts[1].space ~= call.space then return { 'elsewhere' } end
    for _, part in ipairs(parts) do
      if part.former then
        askForMigration(part)
        return { 'elsewhere' }
      end
    end
    if isSeeking(parts) and not sweepParts(parts) then return { 'busy' } end
    if not call.isOrdered and not dissolveQueues(call.name) then return { 'busy' } end
    for _, part in ipairs(parts) do passExpired(part) end

    local take = { call = call, parts = parts, pulls = {}, due = {}, blocked = {}, limit = '', waitMs = 0 }
    take.isRetryTurn = call.isRetryTurn
    -- This call sees what earlier ones have changed.
    if #call.pulls > 0 then news[call.name] = nil end
    for _, number in ipairs(call.blocked) do
      if logOf[number] and isHere(logOf[number]) then isBlocked(take, partOf(logOf[number], call.name)) end
    end
    takeFrom(take)

    local lines = {}
    for i, part in ipairs(parts) do
      local counts, blocked = countsOf(part.log), take.blocked[part] and 1 or 0
      local log = string.format('%d %d %d %s', part.log.number, counts.saved, counts.deleted, counts.expired)
      lines[i] = string.format('%s %s %d %d', log, part.pos, part.replay, blocked)
    end
    local flags = (take.needsFilter and 'f' or '') .. (take.isRetryTurn and 'r' or '') .. (narrow and 'n' or '')
    if take.holdsRetries then flags = flags .. 'h' end
    return { 'taken', take.pulls, table.concat(lines, '\n'), take.limit, take.waitMs, flags }
  end
end
