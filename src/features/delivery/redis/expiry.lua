-- Items whose contents have expired count as missed, also if they are parked or nobody pulls.

-- Exports only its calls in `run`.
do
  local LOOKED_AT_ONCE = 100

  -- The next items of its order key have often expired, too. Returns how many are finished.
  local function finishExpired(item)
    local finished = 0
    while item and hasExpired(item.part.log, item.id) and not isLeased(item) and not (finished > 0 and isSpent()) do
      finish(item, 'expired')
      finished = finished + 1
      local follower = hasQueue(item) and firstInQueue(item)
      item = follower and withScore(follower).score and follower
    end
    return finished
  end

  -- The reason of a failure can quote the content.
  local function removeAttempts(part)
    local expired = countsOf(part.log).expired
    if command('HGET', part.state, 'cleared') == expired then return end
    for _, attempt in ipairs(list('XRANGE', part.failures, '-', '+')) do
      if hasExpired(part.log, attempt[2][2]) then command('XDEL', part.failures, attempt[1]) end
    end
    setField(part, 'cleared', expired)
  end

  -- Returns how many items it has finished, and the cursor for the next call unless it is at the end.
  function run.expire(call)
    local part = partOf(logAt(call.partition), call.name)
    local expired, finished = countsOf(part.log).expired, 0
    if not part.pos or expired == '0-0' then return { 0 } end
    if part.seeking and not sweepParts(partsOf(call.name)) then return { 0, call.cursor } end
    passExpired(part)
    local records = list('ZRANGEBYLEX', part.parked, '-', '(' .. sortable(expired) .. '!', 'LIMIT', 0, LOOKED_AT_ONCE)
    for _, record in ipairs(records) do finished = finished + finishExpired(parkedIn(part, record)) end
    local cursor, found = unpack(command('ZSCAN', part.open, call.cursor, 'COUNT', LOOKED_AT_ONCE))
    spend(#found)
    for i = 1, #found, 2 do
      local item = itemIn(part, found[i])
      -- It can have been finished as the follower of another one.
      if hasExpired(part.log, item.id) and withScore(item).score then finished = finished + finishExpired(item) end
    end
    if cursor ~= '0' or #records == LOOKED_AT_ONCE then return { finished, cursor } end
    removeAttempts(part)
    return { finished }
  end

  function run.dismissMissed(call)
    local part = partOf(logAt(call.partition), call.name)
    if not part.pos then return 1 end
    passExpired(part)
    storeParts()
    setField(part, 'missedDismissed', command('HGET', part.state, 'missed'))
    setField(part, 'missedWanted', false)
    return 1
  end
end
