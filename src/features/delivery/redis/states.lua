-- The states of an item in a subscription. ../README.md draws them. Each transition is one function here, and no other file
-- changes `open`, `parked` or the order queues. clock.lua only moves their times.
--
--   unread    after `pos`, and not withdrawn
--   queued    only in its order queue: another item with its key has its turn. That is the first, except after `requeue`, a replay or a resend
--   ready     in `open` with the score 0: no worker has tried it
--   leased    in `open`; the score is the end of the lease, less half a millisecond if the item was alone in its pull
--   waiting   in `open`; the score is minus the time of the next attempt
--   parked    in `parked`
--   finished  none of these
--
-- An item is a table with part, id and key. An open one has its score, a parked one its record.
--
-- Exports all its top-level names.

local STATE = {}
for name in ('unread queued leased waiting parked finished'):gmatch('%a+') do STATE[name] = name end

local READY, AT_ONCE = 0, 1
local NO_RESPONSE = 'no response'

local function leaseScore(untilMs, isAlone) return isAlone and untilMs - 0.5 or untilMs end
local function hasLease(item) return item.score > 0 end
local function isAlone(item) return item.score % 1 ~= 0 end
local function isLeased(item) return item.score ~= nil and item.score > now end
local function hasEndedLease(item) return item.score ~= nil and hasLease(item) and not isLeased(item) end
local function dueMsOf(item) return math.ceil(math.abs(item.score)) end

local function itemOf(part, id, key) return { part = part, id = id, key = key } end
local function memberOf(item) return item.key == '' and item.id or item.id .. ' ' .. item.key end

local function itemIn(part, member, score)
  local item = itemOf(part, member:match('^(%S+) ?(.*)$'))
  item.score = tonumber(score)
  return item
end

local function withScore(item)
  item.score = tonumber(command('ZSCORE', item.part.open, memberOf(item)) or nil)
  return item
end

local function setScore(item, score)
  item.score = score
  markDated(item.part)
  command('ZADD', item.part.open, score, memberOf(item))
end

local function parkedIn(part, record)
  local item = itemOf(part, idAt(record), record:match('^%S+ %d+ (%S*) '))
  item.record = record
  return item
end

local function parkedAt(part, id)
  local record = memberWith(part.parked, sortable(id))
  return record and parkedIn(part, record)
end

-- The key can have changed since the item was handed out: one that was parked without its key comes back without it.
local function openAt(part, id, key)
  local item = withScore(itemOf(part, id, key))
  if not item.score and key ~= '' then item = withScore(itemOf(part, id, command('HGET', part.keys, id) or '')) end
  return item.score and item
end

local function hasQueues() return logOf[0] ~= nil and isHere(logOf[0]) end
local function queuesOf(name) return logOf[0].subs .. name .. ':lanes' end
local function isOfObject(key) return key:sub(1, 1) == 'v' end
local function hasQueue(item) return item.key ~= '' and (isOfObject(item.key) or hasQueues()) end
local function queueOf(item) return isOfObject(item.key) and item.part.lanes or queuesOf(item.part.name) end

-- The queues of objects sort last.
local function isFullOfVersions(part)
  return part.hasObjects and isOfObject(command('ZRANGE', part.lanes, -maxWaiting, -maxWaiting)[1] or '')
end

local function queueMemberOf(item) return item.key .. ' ' .. sortable(item.id) .. ' ' .. item.part.log.number end

local function queuedIn(name, member)
  local key, sortableId, number = member:match('^(%S+) (%S+) (%S+)$')
  return itemOf(partOf(logOf[tonumber(number)], name), idAt(sortableId), key)
end

local function firstInQueue(item)
  local member = memberWith(queueOf(item), item.key)
  return member and queuedIn(item.part.name, member)
end

-- The first item, and as many behind it as one of them can overtake.
local function membersInQueue(item)
  return list('ZRANGEBYLEX', queueOf(item), '[' .. item.key .. ' ', '(' .. item.key .. '!', 'LIMIT', 0, 1000)
end

local function joinQueue(item)
  if not item.part.hasObjects and isOfObject(item.key) then setField(item.part, 'hasObjects', 1) end
  command('ZADD', queueOf(item), 0, queueMemberOf(item))
  command('HSET', item.part.keys, item.id, item.key)
end

-- The value of an `orderKey` can change between two versions of an object. The later one then joins the queue of the earlier one.
local function keyAfter(part, one) return one.previous and command('HGET', part.keys, one.previous) or one.key end

-- Returns the state of an item, and the item unless it is unread or finished. A ready item counts as waiting.
local function find(part, id)
  if isAfter(id, part.pos) then return (hasExpired(part.log, id) or isWithdrawn(part, id)) and STATE.finished or STATE.unread end
  local key = command('HGET', part.keys, id) or ''
  local open = openAt(part, id, key)
  if open then return isLeased(open) and STATE.leased or STATE.waiting, open end
  local parked = parkedAt(part, id)
  if parked then return STATE.parked, parked end
  local item = itemOf(part, id, key)
  local isQueued = hasQueue(item) and command('ZSCORE', queueOf(item), queueMemberOf(item))
  if isQueued then return STATE.queued, item end
  return STATE.finished
end

local function countLeased(part) return command('ZCOUNT', part.open, '(' .. now, '+inf') end
local function countDue(part) return command('ZCOUNT', part.open, -now, now) end
local function countNotDue(part) return command('ZCOUNT', part.open, '-inf', '(' .. digits(-now)) end

-- Leased items that a worker has tried before.
local function countLeasedRetries(part)
  local ids, retries = list('ZRANGEBYSCORE', part.open, '(' .. now, '+inf', 'LIMIT', 0, 1000), 0
  if #ids == 0 then return 0 end
  for i, member in ipairs(ids) do ids[i] = member:match('^%S+') end
  for _, stored in ipairs(command('HMGET', part.tried, unpack(ids))) do
    if stored and triesIn(stored).isSeen then retries = retries + 1 end
  end
  return retries
end

-- The limit that stops new items in this partition, if any.
local function limitIn(part)
  if command('ZCOUNT', part.open, '-inf', READY) >= maxWaiting then return 'waiting-items' end
  if command('ZCARD', part.parked) >= maxWaiting then return 'parked-items' end
  return isFullOfVersions(part) and 'order-queue' or nil
end

local function itemsIn(part, ...)
  local found, items = list(...), {}
  for i = 1, #found, 2 do items[#items + 1] = itemIn(part, found[i], found[i + 1]) end
  return items
end

local function readyIn(part, most)
  return itemsIn(part, 'ZRANGEBYSCORE', part.open, READY, READY, 'WITHSCORES', 'LIMIT', 0, most)
end

-- Those whose lease has ended, and those whose pause has. The longest due come first.
local function dueAgainIn(part, most)
  local items = itemsIn(part, 'ZRANGEBYSCORE', part.open, '(0', now, 'WITHSCORES', 'LIMIT', 0, most)
  for _, item in ipairs(itemsIn(part, 'ZREVRANGEBYSCORE', part.open, '(0', -now, 'WITHSCORES', 'LIMIT', 0, most)) do
    items[#items + 1] = item
  end
  table.sort(items, function(a, b) return dueMsOf(a) < dueMsOf(b) end)
  return items
end

local function notDueIn(part, most)
  return itemsIn(part, 'ZRANGEBYSCORE', part.open, '-inf', '(' .. digits(-now), 'WITHSCORES', 'LIMIT', 0, most)
end

-- The transitions ---------------------------------------------------------------------------------------------------------

-- unread -> finished: an operator drops it. Does nothing if its ending would push out that of another unread item.
local function withdraw(part, id)
  local isFull = command('ZCARD', part.endings) >= maxWaiting
  if isFull and isAfter(idAt(command('ZRANGE', part.endings, 0, 0)[1]), part.pos) then return end
  setEnding(part, id, 'withdrawn')
  if isAfter(id, part.withdrawn or '0-0') then setField(part, 'withdrawn', id) end
end

-- unread -> finished: the items up to `id` are withdrawn, or the filter does not want them.
local function passOver(part, id, number)
  local endings = part.withdrawn and isAfter(part.withdrawn, part.pos)
    and list('ZRANGEBYLEX', part.endings, '(' .. sortable(part.pos) .. '!', '(' .. sortable(id) .. '!') or {}
  for _, ending in ipairs(endings) do setEnding(part, idAt(ending), 'dropped') end
  moveTo(part, id, part.passed + number)
  count(part, 'filtered', math.max(0, number - #endings))
end

-- unread -> finished: the contents expired before anybody read them.
-- They are counted without the filter, or expiry would have to wait until every paused subscription has read them.
local function passExpired(part)
  local expired = countsOf(part.log).expired
  if not isAfter(expired, part.pos) then return end
  local passed, missed = expiredIn(part)
  count(part, 'missed', missed)
  setMark(part, part.pos, 'expired')
  moveTo(part, expired, part.passed + passed)
end

-- unread -> queued, ready or leased. Returns the item unless it is queued; then the caller must lease or dequeue it.
local function admit(part, id, key)
  local item = itemOf(part, id, key)
  moveTo(part, id, part.passed + 1)
  if key == '' then return item end
  local first = memberWith(queueOf(item), key)
  joinQueue(item)
  return (not first or first == queueMemberOf(item)) and item or nil
end

-- queued -> ready. Does nothing if the item is open or parked: stored ids need not be in the order of the saves.
local function dequeue(item)
  if parkedAt(item.part, item.id) then return end
  if command('ZADD', item.part.open, 'NX', READY, memberOf(item)) == 1 then tell(item.part.name, DUE) end
end

local function dequeueFirst(item)
  local first = firstInQueue(item)
  if first then dequeue(first) end
end

-- finished -> queued or ready. It keeps the order of its key, but does not take the turn from a later item that has it.
local function readmit(item)
  noteEdit(item.part)
  local isQueued = item.key ~= '' and memberWith(queueOf(item), item.key)
  if item.key ~= '' then joinQueue(item) end
  if not isQueued then dequeue(item) end
end

-- queued -> ready, because the subscription no longer has an order key.
local function dissolve(item)
  dequeue(item)
  command('HSET', item.part.keys, item.id, item.key)
  command('ZREM', queuesOf(item.part.name), queueMemberOf(item))
end

-- An item that was itself queued lets no other one begin.
local function leaveQueue(item)
  if item.key == '' then return end
  command('HDEL', item.part.keys, item.id)
  if not hasQueue(item) then return end
  command('ZREM', queueOf(item), queueMemberOf(item))
  if item.score or item.record then dequeueFirst(item) end
end

-- leased -> waiting: the lease has ended without a response. The caller must lease or postpone the item.
local function loseLease(item, tries)
  noteAttempt(item.part, item.id, tries, NO_RESPONSE, dueMsOf(item))
  tries.silent = tries.silent + 1
  if tries.since == 0 then tries.since = dueMsOf(item) end
end

-- ready, waiting -> leased. A new item has neither score nor `tries`.
local function lease(item, tries, untilMs, alone)
  if tries and (item.score ~= READY or tries.uncounted > 0) then
    tries.serial = tries.serial + 1
    storeTries(item.part, item.id, tries)
  end
  setScore(item, leaseScore(untilMs, alone))
end

-- leased -> leased
local function extend(item, untilMs) setScore(item, leaseScore(untilMs, isAlone(item))) end

-- waiting -> waiting, until another time.
local function postpone(item, tries, untilMs)
  tries.isSeen = true
  storeTries(item.part, item.id, tries)
  setScore(item, -untilMs)
  if untilMs <= now then tell(item.part.name, DUE) end
end

-- leased -> waiting: the attempt has failed.
local function fail(item, tries, untilMs, reason)
  noteAttempt(item.part, item.id, tries, reason)
  tries.silent = 0
  if tries.since == 0 then tries.since = now end
  postpone(item, tries, untilMs)
end

-- leased -> ready or waiting: the attempt does not count. Without `untilMs`, the worker has not touched the item.
local function release(item, tries, untilMs)
  tries.uncounted = tries.uncounted + 1
  if untilMs or tries.isSeen then return postpone(item, tries, untilMs or now) end
  storeTries(item.part, item.id, tries)
  setScore(item, READY)
  tell(item.part.name, DUE)
end

-- leased -> queued: no worker has got the item. The caller must lease another one of its queue.
local function requeue(item, tries)
  tries.uncounted = tries.uncounted + 1
  storeTries(item.part, item.id, tries)
  command('ZREM', item.part.open, memberOf(item))
end

-- ready, waiting -> queued, if an operator has resent an earlier item of its key: it may fail for lack of that very item.
-- Returns the earlier one, which the caller must lease or dequeue.
local function giveWay(item, tries)
  local first = hasQueue(item) and firstInQueue(item)
  if not first or first.id == item.id and first.part == item.part then return nil end
  first.tries = triesOf(first.part, first.id)
  if not first.tries.isResent or find(first.part, first.id) ~= STATE.queued then return nil end
  if not command('ZSCORE', queueOf(item), queueMemberOf(item)) then return nil end
  -- A late report of its last attempt must not count.
  tries.serial = tries.serial + (item.score == READY and tries.uncounted == 0 and 0 or 1)
  requeue(item, tries)
  first.score = READY
  return first
end

-- ready, leased, waiting -> parked. Unless it holds its key, the next item of that key begins.
local function park(item, tries, reason, holdsKey)
  local part, key = item.part, holdsKey and item.key or ''
  storeTries(part, item.id, tries)
  command('ZREM', part.open, memberOf(item))
  command('ZADD', part.parked, 0, string.format('%s %.0f %s ', sortable(item.id), now, key) .. reason)
  if key == '' then leaveQueue(item) end
end

-- The first half of each transition from parked.
local function removeRecord(item)
  command('ZREM', item.part.parked, item.record)
  dropFromJournal(item.part.log)
end

-- parked, finished -> waiting, and due before all other retries. Its attempts count from 1 again.
local function reopen(item)
  local part = item.part
  local before = triesOf(part, item.id)
  local serial, isResent = before.serial, before.isResent or not item.record
  noteEdit(part)
  if item.record then removeRecord(item) end
  if item.key ~= '' then command('HSET', part.keys, item.id, item.key) end
  postpone(item, { serial = serial, since = 0, uncounted = serial, silent = 0, isResent = isResent }, AT_ONCE)
end

-- finished -> waiting or queued.
local function reopenInOrder(item)
  local other = item.key ~= '' and firstInQueue(item)
  reopen(item)
  if item.key == '' then return end
  joinQueue(item)
  if not other then return end
  command('ZREM', item.part.open, memberOf(item))
  local first = withScore(other).score and not hasLease(other) and giveWay(other, triesOf(other.part, other.id))
  if first then dequeue(first) end
end

-- queued, ready, leased, waiting, parked -> unread: the position has moved back. Also the first half of `finish`.
local function discard(item)
  if item.score then command('ZREM', item.part.open, memberOf(item)) end
  if item.record then removeRecord(item) end
  -- A parked item can be stored with this ending, which would hide how it really ends.
  if command('HDEL', item.part.tried, item.id) == 1 then command('ZREM', item.part.endings, sortable(item.id) .. ' unknown') end
  leaveQueue(item)
end

local COUNT_OF = { done = 'done', filtered = 'filtered', expired = 'missed', outdated = 'skipped' }

-- queued, ready, leased, waiting, parked -> finished. An erased item has no outcome.
local function finish(item, outcome)
  discard(item)
  if COUNT_OF[outcome] then count(item.part, COUNT_OF[outcome], 1) end
  if outcome == 'expired' then
    count(item.part, 'missedWanted', 1)
    -- A worker can have reported a failure after the content had expired.
    setField(item.part, 'cleared', false)
  end
  if outcome and outcome ~= 'done' then setEnding(item.part, item.id, outcome) end
end
