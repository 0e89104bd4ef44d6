-- Compares the versions of items that `take` has just leased with the confirmed ones, and skips outdated items on request.
--
-- The order queue lets one item of an object out at a time. An item outside its queue, as after `resend`, could be at a worker
-- together with another version, and both would look newest. So one of them waits. The key for that, in partition 0:
--   unqueued   sorted set  "OBJECT PARTITION MEMBER" of items that were handed out outside their queue; MEMBER is as in `open`

-- Exports only its calls in `run`.
do
  local WAIT_MS = 500
  local WITHHELD = {}

  local function isAtWorker(home, record)
    local number, member = record:match('^%S+ (%d+) (.*)$')
    return isLeased(withScore(itemIn(partOf(logOf[tonumber(number)], home.name), member)))
  end

  -- Removes more ended records than a call can add.
  local function tidy(home, most)
    for _, record in ipairs(list('ZRANGE', home.unqueued, 0, most)) do
      if not isAtWorker(home, record) then command('ZREM', home.unqueued, record) end
    end
  end

  -- Its last worker may have written it, and confirm that late. It must come again after the version that is handed out now.
  local function voidLastAttempt(item)
    local tries = triesOf(item.part, item.id)
    if item.score == READY or not item.score and not tries.isStored then return end
    tries.serial, tries.uncounted = tries.serial + 1, tries.uncounted + 1
    storeTries(item.part, item.id, tries)
  end

  -- The item of an order queue that is open or parked. That is the first, except after `requeue` and `readmit`.
  local function currentInQueue(part, key)
    local function isCurrent(item) return withScore(item).score or parkedAt(item.part, item.id) end
    local first = firstInQueue(itemOf(part, nil, key))
    if not first or isCurrent(first) then return first end
    for _, member in ipairs(membersInQueue(first)) do
      local item = queuedIn(part.name, member)
      if isCurrent(item) then return item end
    end
  end

  -- Returns false if a worker has another item of the object.
  local function reserve(home, item, one)
    local own = table.concat({ one.object, one.partition, memberOf(item) }, ' ')
    local other = memberWith(home.unqueued, one.object)
    if other and other ~= own and isAtWorker(home, other) then return false end
    if other then command('ZREM', home.unqueued, other) end
    if item.key == one.orderKey then return true end
    local current = currentInQueue(item.part, one.orderKey)
    if current and isLeased(current) then return false end
    if current then voidLastAttempt(current) end
    command('ZADD', home.unqueued, 0, own)
    return true
  end

  local function skip(home, item, tries, perSecond)
    finish(item, not tries.isErased and 'outdated' or nil)
    -- No request is made for it, so it gives back its share of the rate.
    local byRate = perSecond and rate.read(home, perSecond)
    if byRate then rate.spend(byRate, -1, byRate.hasBacklog) end
  end

  local function compareOne(home, one, call, lostMs)
    local part = partOf(logAt(one.partition), call.name)
    local item = part.pos and not isReplayed(part, one) and openAt(part, one.id, one.key)
    local tries = item and hasLease(item) and triesOf(part, one.id)
    -- The attempt has ended since `take`, or in a call whose reply was lost.
    if not tries or tries.serial ~= one.serial then return WITHHELD end
    local freshness, stored = versions.freshnessOf(home, one)
    local by = freshness == 'outdated' and stored.itemId or nil
    versions.noteOvertaken(part, one.id, by)
    if by and call.skips and not tries.isResent then
      skip(home, item, tries, call.perSecond)
    elseif by or freshness == 'unknown' or reserve(home, item, one) then
      local mayBeOutdated = freshness == 'newest' and lostMs and not versions.isAfterLoss(one, lostMs)
      if mayBeOutdated then versions.noteDoubt(home, lostMs) end
      return { mayBeOutdated and 'unknown' or freshness, by }
    else
      release(item, tries, now + WAIT_MS)
    end
    tell(call.name, FREED)
    return WITHHELD
  end

  function run.compare(call)
    local home, replies = partOf(logAt(0), call.name), {}
    tidy(home, #call.attempts)
    local lostMs = versions.lostMsOf(home, call.meta)
    for i, one in ipairs(call.attempts) do replies[i] = compareOne(home, one, call, lostMs) end
    return replies
  end
end
