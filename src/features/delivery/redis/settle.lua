-- Ends or extends attempts. The outcomes are those of delivery-calls.ts.

-- Exports:
local isReplayed
-- Settlements that an earlier script has applied, but whose reply never reached the instance; `undo` fills this set. When the
-- instance sends one again, it gets SETTLED instead of REPEATED, so that the attempt is counted once and not left out.
local lostEndings = {}

do
  local REPLY = { SETTLED = 1, TAKEN_OVER = 0, TOO_MANY = 2, REPEATED = 3, NOT_HERE = -1 }
  local PARK_LATER_MS = 600000

  -- What the latest attempt of an open item can report. Each returns its outcome, or nil for REPLY.SETTLED.
  local dispositions = {}

  local COUNT_OF_FRESHNESS = { outdated = 'marked', tied = 'tied', unknown = 'unversioned' }

  local function finishDone(item, one)
    finish(item, 'done')
    -- After a loss of versions, an item can be unknown although it has one.
    local hasVersion = one.freshness == 'unknown' and one.object and hasQueues()
      and versions.freshnessOf(partOf(logOf[0], item.part.name), one) ~= 'unknown'
    if COUNT_OF_FRESHNESS[one.freshness] and not hasVersion then count(item.part, COUNT_OF_FRESHNESS[one.freshness], 1) end
  end

  function dispositions.done(item, tries, one)
    if tries.isStored then noteAttempt(item.part, item.id, tries, 'done') end
    finishDone(item, one)
  end

  function dispositions.park(item, tries, one, holdsKey)
    if one.isUntried then tries.uncounted = tries.uncounted + 1 end
    if command('ZCARD', item.part.parked) >= maxWaiting then
      fail(item, tries, now + PARK_LATER_MS, one.reason)
      return REPLY.TOO_MANY
    end
    noteAttempt(item.part, item.id, tries, one.reason)
    park(item, tries, one.reason, holdsKey)
  end

  -- Without a lease, the call is a repetition, and the item waits already.
  function dispositions.retry(item, tries, one)
    if not hasLease(item) then return REPLY.REPEATED end
    fail(item, tries, now + one.ms, one.reason)
  end

  function dispositions.release(item, tries, one)
    if not hasLease(item) then return REPLY.REPEATED end
    release(item, tries, one.ms and now + one.ms)
  end

  function dispositions.extend(item, _, one)
    if not hasLease(item) then return REPLY.TAKEN_OVER end
    extend(item, now + one.ms)
  end

  -- From the instance: it found no entry. It may have asked a node that was behind, so the master looks again.
  function dispositions.gone(item, tries)
    local log = item.part.log
    local entry = command('XRANGE', log.items, item.id, item.id)[1]
    if not entry then return finish(item, hasExpired(log, item.id) and 'expired' or nil) end
    spend(BUDGET)
    if hasLease(item) then release(item, tries) end
  end

  function isReplayed(part, one)
    if one.replay == part.replay then return false end
    return one.replay ~= part.replay - 1 or isAfter(one.id, part.sought)
  end

  -- Once an item is parked, or has lost its lease outside its queue, a lower version can be written over it. So a late `done`
  -- does not finish an item with a version, and it is written again. `reserve` in compare.lua does the same inside the queue.
  local function settleOne(part, one, holdsKey)
    if isReplayed(part, one) then return REPLY.TAKEN_OVER end
    local item = openAt(part, one.id, one.key)
    if not item then
      local parked = one.disposition == 'done' and parkedAt(part, one.id)
      if parked and one.object then return REPLY.TAKEN_OVER end
      if parked then return finishDone(parked, one) end
      return one.disposition == 'extend' and REPLY.TAKEN_OVER or REPLY.REPEATED
    end
    local tries = triesOf(part, one.id)
    -- Any attempt can finish an item without a key or version. Else the next item would begin while another worker has this one.
    local isLateDone = one.disposition == 'done' and item.key == '' and not one.object
    if tries.serial ~= one.serial and not isLateDone then return REPLY.TAKEN_OVER end
    if one.disposition == 'done' and one.object and item.key == '' and not isLeased(item) then return REPLY.TAKEN_OVER end
    if one.disposition ~= 'extend' then tell(part.name, FREED) end
    -- The reason of a failure can quote the content.
    if tries.isErased and one.disposition ~= 'extend' then return finish(item, nil) end
    return dispositions[one.disposition](item, tries, one, holdsKey)
  end

  function run.settle(call)
    local outcomes = {}
    for i, one in ipairs(call.settlements) do
      local log = logOf[one.partition]
      local part = log and isHere(log) and partOf(log, call.name)
      if not part then
        outcomes[i] = REPLY.NOT_HERE
      else
        -- Without a position, the subscription was removed.
        outcomes[i] = part.pos and settleOne(part, one, call.holdsKey) or REPLY.SETTLED
        local ending = table.concat({ '!', call.name, one.partition, one.id, one.serial, one.disposition }, ' ')
        if outcomes[i] == REPLY.REPEATED and lostEndings[ending] then outcomes[i] = REPLY.SETTLED end
        lostEndings[ending] = nil
        if outcomes[i] == REPLY.SETTLED then handedOut[#handedOut + 1] = ending end
        -- An unread item was handed out by a removed subscription of the same name.
        local isConfirmed = one.object and one.disposition == 'done' and outcomes[i] ~= REPLY.TAKEN_OVER and part.pos
        if isConfirmed and not isAfter(one.id, part.pos) then versions.raise(call.name, one) end
      end
    end
    return outcomes
  end
end
