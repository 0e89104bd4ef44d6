-- Subscriptions with `delay`. A delayed item stays unread, so nothing is stored for it. Its id says when it was saved.
--
-- One that delivers only the last of a burst also gathers: a due item stays ready until all items are in their order queues
-- that were saved within the delay after it. overtake.lua then lets the highest version go first.

-- Exports:
local delay = {}

do
  local MAX_GATHERED = maxWaiting / 2

  -- After the clock has gone back, ids are ahead of it, maybe by years. Such items count as saved when they were first seen.
  local function savedMsOf(take, part, id)
    local home, idMs = clock ~= '' and take.parts[1] or part, numbersOf(id)
    local lastId, seenMs = (command('HGET', home.state, 'ahead') or ''):match('^(%S+) (%d+)$')
    if lastId and not isAfter(id, lastId) and tonumber(seenMs) <= now then return math.min(idMs, tonumber(seenMs)) end
    if idMs > now then setField(home, 'ahead', lastIdIn(part.log) .. ' ' .. digits(now)) end
    return math.min(idMs, now)
  end

  -- Whether this unread item is not due yet. Then no later one is.
  function delay.holdsBack(take, part, id)
    local delayMs = take.call.delayMs
    if not delayMs or numbersOf(id) + delayMs <= now then return false end
    local waitMs = savedMsOf(take, part, id) + delayMs - now
    if waitMs <= 0 then return false end
    take.limit, take.waitMs, take.delayedMs = 'delay', waitMs, numbersOf(id)
    return true
  end

  local function isFull(take)
    local open, queued = 0, 0
    for _, part in ipairs(take.parts) do
      open = open + command('ZCARD', part.open)
      queued = queued + ((part.log.number == 0 or part.hasObjects) and command('ZCARD', part.lanes) or 0)
    end
    return math.max(open, queued) >= MAX_GATHERED
  end

  -- All wanted items that were saved before this time are read. Nil if there is nothing to wait for.
  local function readUntilMs(take, offer)
    local readMs, isAtEnd = take.delayedMs or 0, offer and offer.isComplete
    for _, read in ipairs(offer and offer.logs or {}) do
      isAtEnd = isAtEnd and not isAfter(read.last, partOf(logOf[read.partition], take.call.name).pos)
    end
    -- Ids that are ahead of the clock do not show where a burst ends.
    if isAtEnd or take.limit == 'order-queue' or readMs > now + take.call.delayMs then return nil end
    for _, part in ipairs(take.parts) do
      if take.blocked[part] then return nil end
      readMs = math.max(readMs, (numbersOf(part.pos)))
    end
    return readMs
  end

  -- Admits the due items of the offer without a lease. Returns a function like `readyIn`, for the items that may leave.
  function delay.gather(take, offer)
    if take.capacity == 0 or isFull(take) then return readyIn end
    for item in take.nextOffered do dequeue(item) end
    local readMs = not isFull(take) and readUntilMs(take, offer)
    if not readMs then return readyIn end
    return function(part, most)
      local items = {}
      for _, item in ipairs(readyIn(part, most)) do
        if numbersOf(item.id) + take.call.delayMs < readMs then
          items[#items + 1] = item
        elseif take.delayedMs then
          take.limit = 'burst'
        end
      end
      return items
    end
  end
end
