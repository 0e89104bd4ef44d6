-- Delivers only the last of a burst: the first item of an order queue gives its lease to the highest version behind it.
--
-- Nothing is skipped here. The overtaken items stay queued, and their turn comes when the higher one has left the queue. If that
-- was confirmed, compare.lua skips them. If not, the next highest version overtakes them, or they are delivered.
--
-- `overtake` returns one of:
--   {'overtaken', line}  the item is queued again. The line is that of the higher version, as in take.lua
--   {'kept'}             no higher version waits
--   {'ended'}            the attempt has ended since `take`, or in a call whose reply was lost

-- Exports only its calls in `run`.
do
  local function isFirstInQueue(item) return memberWith(queueOf(item), item.key) == queueMemberOf(item) end

  -- The items that wait behind this attempt, as "PARTITION ID".
  function run.followers(call)
    local one, followers = call.attempt, {}
    local home, item = partOf(logAt(0), call.name), itemOf(partOf(logAt(one.partition), call.name), one.id, one.key)
    local members = membersInQueue(item)
    -- An unknown version would not be outdated afterwards.
    if #members < 2 or not isFirstInQueue(item) or versions.freshnessOf(home, one) == 'unknown' then return followers end
    for i = 2, #members do
      local sortableId, number = members[i]:match('^%S+ (%S+) (%S+)$')
      followers[i - 1] = number .. ' ' .. idAt(sortableId)
    end
    return followers
  end

  -- Of equal versions the first, so that ties keep their order.
  local function highestOf(attempt, followers)
    local highest = attempt
    for _, one in ipairs(followers) do
      local order = versions.orderOf(one.version, highest.version)
      if not order then break end
      if order > 0 then highest = one end
    end
    return highest
  end

  -- `call.followers` are versions of the same object that follow without a gap.
  function run.overtake(call)
    local one = call.attempt
    local part = partOf(logAt(one.partition), call.name)
    local item = part.pos and not isReplayed(part, one) and openAt(part, one.id, one.key)
    local tries = item and hasLease(item) and triesOf(part, one.id)
    if not tries or tries.serial ~= one.serial then return { 'ended' } end
    if tries.isResent then return { 'kept' } end
    local highest = highestOf(one, call.followers)
    local state, higher = find(partOf(logAt(highest.partition), call.name), highest.id)
    if state ~= STATE.queued or higher.key ~= item.key or tries.isErased or not isFirstInQueue(item) then return { 'kept' } end
    local score = item.score
    requeue(item, tries)
    higher.score, higher.tries = READY, triesOf(higher.part, higher.id)
    local line = handOut({ higher }, { leaseMs = 0 })
    setScore(higher, score)
    return { 'overtaken', line }
  end
end
