-- Goes through all unfinished items of a subscription, a few in each script. The field `sweep` says where it continues.
--
-- After `seek`, it discards the items after the position. After a step forward, it also skips those that were read ahead for
-- their order key and never handed out. No item is handed out until then, and any `take` continues the work.

-- Exports:
local beginSweep, sweepParts, sweptPartOf
local SWEPT_AT_ONCE = 100

do
  local function isUntouched(item)
    if item.score then return item.score == READY and not triesOf(item.part, item.id).isStored end
    return not parkedAt(item.part, item.id)
  end

  local function sweepItem(item)
    local part = item.part
    if isAfter(item.id, part.pos) then
      discard(item)
    elseif part.seeking == 'forward' and not item.record and not isAfter(item.id, part.sought) and isUntouched(item) then
      finish(item, 'skipped')
    end
  end

  -- Each stage returns its next cursor, or nil at its end.
  local stages, FIRST_CURSOR = {}, { queues = '-', open = '0', parked = '-', endings = '-' }
  local NEXT_STAGE = { queues = 'open', open = 'parked', parked = 'endings' }

  function stages.queues(part, cursor)
    local members = list('ZRANGEBYLEX', part.lanes, cursor, '+', 'LIMIT', 0, SWEPT_AT_ONCE)
    for _, member in ipairs(members) do sweepItem(withScore(queuedIn(part.name, member))) end
    return #members == SWEPT_AT_ONCE and '(' .. members[#members] or nil
  end

  function stages.open(part, cursor)
    local nextCursor, found = unpack(command('ZSCAN', part.open, cursor, 'COUNT', SWEPT_AT_ONCE))
    spend(#found)
    for i = 1, #found, 2 do sweepItem(itemIn(part, found[i], found[i + 1])) end
    return nextCursor ~= '0' and nextCursor or nil
  end

  function stages.parked(part, cursor)
    local records = list('ZRANGEBYLEX', part.parked, cursor, '+', 'LIMIT', 0, SWEPT_AT_ONCE)
    for _, record in ipairs(records) do sweepItem(parkedIn(part, record)) end
    return #records == SWEPT_AT_ONCE and '(' .. sortable(records[#records]) .. '!' or nil
  end

  function stages.endings(part, cursor)
    return part.seeking and not removeEndingsAfter(part, part.pos, SWEPT_AT_ONCE) and cursor or nil
  end

  function beginSweep(part) setField(part, 'sweep', 'queues -') end

  -- Returns whether this part is swept. It makes one step even without budget, so that each call advances.
  local function sweepPart(part)
    local stage, cursor = (command('HGET', part.state, 'sweep') or ''):match('^(%a+) (.*)$')
    if not stage then return true end
    repeat
      cursor = stages[stage](part, cursor)
      if not cursor then
        stage = NEXT_STAGE[stage]
        cursor = FIRST_CURSOR[stage]
      end
    until not stage or isSpent()
    setField(part, 'sweep', stage ~= nil and stage .. ' ' .. cursor)
    if not stage then setField(part, 'seeking', false) end
    return not stage
  end

  -- Partition 0 comes first, because its queues can make items ready in the others.
  function sweepParts(parts)
    table.sort(parts, function(a, b) return a.log.number < b.log.number end)
    for _, part in ipairs(parts) do
      if not sweepPart(part) then return false end
    end
    return true
  end

  -- For calls about single items, whose state is not final before the sweep has ended.
  function sweptPartOf(number, name)
    local part = partOf(logAt(number), name)
    if part.seeking and not sweepParts(partsOf(name)) then error({ err = 'TRYAGAIN the subscription is seeking' }) end
    return part
  end

  -- Returns 1 when nothing is left.
  function run.sweep(call) return sweepParts(partsOf(call.name)) and 1 or 0 end
end
