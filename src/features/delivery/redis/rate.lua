-- The limit `perSecond`. Items leave evenly, because the network can move a burst into the second of the next one. Workers come
-- late and must catch up, so a record of the last second decides how many may leave at most.
--
-- Two fields of the first part:
--   rate     the time from which the next item may leave
--   recent   "MS:COUNT" for the items that have left lately, the oldest first. It begins with "+" if more may be waiting

-- Exports:
local rate = {}

do
  -- Bounds the record. Items count from the end of their slot, which costs at most one slot of each second.
  local SLOTS = 50
  -- How far behind the even pace items may be, and still leave together.
  local LATE_MS = { usual = 20, withBacklog = 500 }

  -- A fraction has a longer span: 2.5 a second are 3 items in 1.2 s.
  function rate.read(home, perSecond)
    local nextMs, text = unpack(command('HMGET', home.state, 'rate', 'recent'))
    local eachMs, most = 1000 / perSecond, math.ceil(perSecond)
    local limit = { home = home, eachMs = eachMs, spanMs = most * 1000 / perSecond, free = most, slots = {} }
    limit.hasBacklog = (text or ''):sub(1, 1) == '+'
    for ms, count in (text or ''):gmatch('(%d+):(%d+)') do
      if math.abs(now - ms) <= limit.spanMs then
        limit.slots[#limit.slots + 1], limit.free = { ms = tonumber(ms), count = tonumber(count) }, limit.free - count
      end
    end
    nextMs = tonumber(nextMs or 0)
    -- It is left from a lower rate, or from before the clock went back, and could be hours ahead.
    if nextMs > now + limit.spanMs + 1 then
      nextMs = now + eachMs
      setField(home, 'rate', string.format('%.3f', nextMs))
    end
    local catchesUp = limit.hasBacklog and now - nextMs <= LATE_MS.withBacklog
    limit.nextMs = catchesUp and nextMs or math.max(nextMs, now - LATE_MS.usual)
    return limit
  end

  -- How many items may leave now.
  function rate.capacity(limit)
    return math.max(0, math.min(limit.free, math.floor((now - limit.nextMs) / limit.eachMs) + 1))
  end

  local function freeFromMs(limit)
    return limit.free > 0 and 0 or limit.slots[1].ms + limit.spanMs + 1
  end

  function rate.waitMs(limit)
    return math.ceil(math.max(limit.nextMs, freeFromMs(limit)) - now)
  end

  -- A negative count gives back the share of items for which no request is made.
  function rate.spend(limit, count, hasBacklog)
    if count == 0 and hasBacklog == limit.hasBacklog then return end
    local slots, slotMs = limit.slots, limit.spanMs / SLOTS
    local last = slots[#slots]
    if count > 0 and not (last and math.floor(last.ms / slotMs) >= math.floor(now / slotMs)) then
      last = { ms = now, count = 0 }
      slots[#slots + 1] = last
    end
    if last then
      last.count, limit.free = last.count + count, limit.free - count
      if count > 0 then last.ms = math.max(last.ms, now) end
      if last.count <= 0 then slots[#slots] = nil end
    end
    -- Nobody is late while the second is full. Otherwise one delay would come back as a burst in every second.
    limit.nextMs = math.max(limit.nextMs + count * limit.eachMs, freeFromMs(limit) - LATE_MS.usual)

    local texts = { hasBacklog and '+' or '' }
    for i, slot in ipairs(slots) do texts[i + 1] = string.format('%.0f:%d', slot.ms, slot.count) end
    command('HSET', limit.home.state, 'rate', string.format('%.3f', limit.nextMs), 'recent', table.concat(texts, ' '))
  end
end
