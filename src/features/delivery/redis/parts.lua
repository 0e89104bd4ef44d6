-- A part is what a subscription keeps in one partition. Its keys, after the start of the keys of subscriptions and its name:
--   state     hash        the fields below
--   open      sorted set  "ID", or "ID KEY", of items that are ready, leased or waiting; states.lua explains the scores
--   tried     hash        id -> the attempts of an item that was handed out and came back, see `triesIn`
--   parked    sorted set  "SORTABLE_ID TIME KEY REASON"; KEY is empty unless later items wait for this one
--   failures  stream      the last failed attempts
--   lanes     sorted set  the order queues: "KEY SORTABLE_ID PARTITION" of each unfinished item with a key
--   keys      hash        id -> KEY, so that an item is found without a search
--   marks, endings        see outcomes.lua
--   versions, confirmed, overtaken, unqueued   see versions.lua and compare.lua
-- KEY is a digest of the order key, and its queue is in partition 0. For the versions of an object it begins with v, and the queue is
-- in their own partition, so that it also works in a Redis Cluster. add-answers.lua describes one more key with the same start.
--
-- The fields of `state`:
--   pos, passed             the last item that was read, and how many were saved until then
--   guessed                 1 while `passed` is an estimate
--   space                   of its items, if it has one
--   done, filtered, missed  counts of finished items. `keyless` counts wanted items without a value for the order key
--   missedDismissed         `missed` when an operator last dismissed it
--   missedWanted            those of the later ones that it has certainly wanted
--   cleared                 `failures` has no attempts of items up to this expired one, see expiry.lua
--   skipped, marked, tied, unversioned   counts of finished items by their freshness
--   forgottenEarly, hasOvertaken, versionsSince, doubted   see versions.lua
--   hasObjects              1 once it has queued a version of an object. Others pay nothing for the limit of those queues
--   replay, token, sought   how often `seek` was used, the name of the last call, and where it went
--   seeking, sweep          what is left to do after `seek`, see sweep.lua
--   rate, recent            see rate.lua
--   paused                  the time from which a pause allows the next item
--   halted                  while a person has paused it: since when, and who. See `halt` in manage.lua
--   timedHalt               in its place if the pause has an end: since when, until when, the name of the call, and who
--   haltMs                  its length, unless the person has named a time of day
--   createdMs, edits        for the archiver, see archiver/subscription-journal.ts
--   datedMs                 see clock.lua
--   ahead                   the last id that was found ahead of the clock, and when. See delay.lua
--   trial                   the item that is on trial, see take.lua
--   receiver                only in partition 0: when the push workers reported the problem of the endpoint, and the text
--   endpoint                only in partition 0: the problem that the last requests of any push worker have shown
--   notices                 only in partition 0: see features/notices/redis/notices.lua
--   filter, forgotten, withdrawn   see outcomes.lua
--   own                     `replay` and `pos` once more. A part in which they differ needs a migration
--   former                  the filter was not applied to the items up to this id, so a take needs a migration
--   formerDone              1 if `done` includes filtered items
--
-- Exports all its top-level names.

local KEY_NAMES = {
  'state', 'open', 'tried', 'parked', 'failures', 'lanes', 'keys', 'marks', 'endings',
  'versions', 'confirmed', 'overtaken', 'unqueued',
}
local FIELDS = {
  'pos', 'passed', 'replay', 'sought', 'space', 'own', 'former', 'filter', 'seeking', 'guessed', 'hasOvertaken', 'datedMs',
  'withdrawn', 'hasObjects',
}

-- Most calls use few of the keys.
local WITH_KEYS = { __index = function(part, name) return part.start .. name end }

-- `pos` is false if the subscription does not exist here.
local function readPart(log, name)
  local part = setmetatable({ log = log, name = name, start = log.subs .. name .. ':' }, WITH_KEYS)
  for i, value in ipairs(command('HMGET', part.state, unpack(FIELDS))) do part[FIELDS[i]] = value end
  part.passed, part.replay, part.space = tonumber(part.passed or 0), tonumber(part.replay or 0), part.space or ''
  part.datedMs = tonumber(part.datedMs or 0)
  followClock(part)
  return part
end

local function isOwn(part) return part.own == part.replay .. ' ' .. part.pos end

-- A restore can bring an old part back at any moment. The instances notice this, see migrations/progress.ts.
local function askForMigration(part) command('HSET', part.log.counts, 'migrated', '') end

local function partOf(log, name)
  if log.parts[name] then return log.parts[name] end
  local part = readPart(log, name)
  if part.pos and not isOwn(part) then
    askForMigration(part)
    error({ err = 'TRYAGAIN the subscription is being migrated' })
  end
  log.parts[name] = part
  return part
end

-- Those that exist, of all partitions that are here.
local function partsOf(name)
  local parts = {}
  for _, log in ipairs(allLogs) do
    if isHere(log) and partOf(log, name).pos then parts[#parts + 1] = partOf(log, name) end
  end
  return parts
end

-- `false` removes the field.
local function setField(part, field, value)
  part[field] = value
  if value then command('HSET', part.state, field, value) else command('HDEL', part.state, field) end
end

-- Positions and counts are written once, at the end of each call.
local moved, counted, dated = {}, {}, {}

-- For each write of a time in the future, see clock.lua.
local function markDated(part) part.datedMs, dated[part] = math.max(part.datedMs, now), true end

local function moveTo(part, id, passed)
  part.pos, part.passed, part.own = id, passed, part.replay .. ' ' .. id
  moved[part] = true
end

local function count(part, field, number)
  counted[part] = counted[part] or {}
  counted[part][field] = (counted[part][field] or 0) + number
end

-- The archiver reads a large part again only if its state or the size of a key has changed. This is for changes that move neither.
local function noteEdit(part) count(part, 'edits', 1) end

-- Earlier journal files of the archive still have a text that has left Redis, and no search finds it there. This makes the next
-- sweep of the archiver delete them.
local function eraseFromJournal(log) command('HINCRBY', log.counts, 'redacted', 1) end

-- The same for a reason that nobody has asked to erase. It brings no sweep forward, because erasures have only a few of those.
local function dropFromJournal(log)
  local counts = command('HMGET', log.counts, 'redacted', 'redactedSwept', 'unparked')
  local redacted = command('HINCRBY', log.counts, 'redacted', 1)
  if counts[1] == counts[2] or counts[1] == counts[3] then command('HSET', log.counts, 'unparked', digits(redacted)) end
end

-- After an error, the position stays where it was, so that no item is passed.
local function forgetParts()
  for _, log in ipairs(allLogs) do log.parts = {} end
  moved, counted, dated = {}, {}, {}
end

local function storeParts()
  for part in pairs(moved) do
    local passed, datedMs = digits(part.passed), digits(part.datedMs)
    command('HSET', part.state, 'pos', part.pos, 'passed', passed, 'own', part.own, 'datedMs', datedMs)
  end
  for part in pairs(dated) do
    if not moved[part] then command('HSET', part.state, 'datedMs', digits(part.datedMs)) end
  end
  for part, numbers in pairs(counted) do
    for field, number in pairs(numbers) do command('HINCRBY', part.state, field, number) end
  end
  moved, counted, dated = {}, {}, {}
end

-- The attempts of an item:
--   serial     counts all of them, `uncounted` those that were given back
--   since      when the first one failed, or 0
--   silent     how many leases in a row ended without a response
--   isSeen     a worker has tried it, even if that attempt did not count
--   isErased   it was erased while a worker had it
--   isResent   an operator has asked for it after it was finished, so it is not skipped as outdated
-- A stored text can end after the third number.
local function triesIn(stored)
  local serial, since, uncounted, silent, flags = (stored or '1 0 0'):match('^(%d+) (%d+) (%d+) ?(%d*) ?(%a*)')
  return {
    isStored = stored ~= false,
    serial = tonumber(serial),
    since = math.min(since, now),
    uncounted = tonumber(uncounted),
    silent = tonumber(silent) or 0,
    isSeen = flags:find('s') ~= nil or since ~= '0',
    isErased = flags:find('e') ~= nil,
    isResent = flags:find('r') ~= nil,
  }
end

local function triesOf(part, id) return triesIn(command('HGET', part.tried, id)) end

local function storeTries(part, id, tries)
  local flags = (tries.isSeen and 's' or '') .. (tries.isErased and 'e' or '') .. (tries.isResent and 'r' or '')
  local text = string.format('%d %.0f %d %d %s', tries.serial, tries.since, tries.uncounted, tries.silent, flags)
  command('HSET', part.tried, id, text)
end

local function attemptNumber(tries) return tries.serial - tries.uncounted end

-- `endMs` is given if the attempt has ended earlier than now. The id of the entry can be from a clock that was ahead.
local function noteAttempt(part, id, tries, outcome, endMs)
  local fields = { 'i', id, 'n', attemptNumber(tries), 'o', outcome, 't', digits(endMs or now) }
  command('XADD', part.failures, 'MAXLEN', '~', 1000, '*', unpack(fields))
end

local function endMsOf(attempt) return tonumber(attempt[2][8]) or (numbersOf(attempt[1])) end

-- The noted attempts of an item, as entries of `failures`.
local function attemptsOf(part, id)
  local attempts = {}
  for _, attempt in ipairs(list('XRANGE', part.failures, '-', '+')) do
    if attempt[2][2] == id then attempts[#attempts + 1] = attempt end
  end
  return attempts
end

-- Notices and heartbeats are nobody else's backlog or loss, see features/notices/redis/notices.lua.
local function countOwn(part, after, last)
  if part.space == '_service' then return 0 end
  return command('ZCOUNT', part.log.subs .. 'own.items', '(' .. after:match('^%d+'), last and last:match('^%d+') or '+inf')
end

-- How many items expired after `pos`, and how many of them it may have wanted. Those that were erased there are counted by `forget`.
local function expiredIn(part)
  local counts = countsOf(part.log)
  if not isAfter(counts.expired, part.pos) then return 0, 0 end
  local expired = math.max(0, counts.saved - part.passed - storedIn(part.log))
  -- An unread item has an ending only if an operator has dropped it, see outcomes.lua.
  local dropped = part.withdrawn and isAfter(part.withdrawn, part.pos)
    and #list('ZRANGEBYLEX', part.endings, '(' .. sortable(part.pos) .. '!', '(' .. sortable(counts.expired) .. '!') or 0
  return expired, math.max(0, expired - dropped - countOwn(part, part.pos, counts.expired))
end

-- What waiting pulls of this instance should know, by subscription: a slot became free, or an item became due.
local FREED, DUE = 1, 2
local news = {}
local function tell(name, what) news[name] = math.max(news[name] or 0, what) end
