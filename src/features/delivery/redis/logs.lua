-- The arguments, the budget and the logs. All Lua files of this folder but find-due.lua are one script, in the order of
-- delivery-script.ts. It gets ids, order keys and versions, and never looks into a content.
--
-- ARGV:
--   1 logs        for each partition of this master a line: its number, its lock (see keys.ts), the keys of its log and counts,
--                 and the start of the keys of subscriptions
--   2 given       string with a TTL: what the last script of this instance handed out, and after "!" what it settled
--   3 calls       a line of JSON for each, see delivery-calls.ts
--   4 batch       the number of this batch of calls. Those of an instance grow
--   5 maxWaiting  the most items of a subscription that wait, or are parked, in one partition
--   6 clock       hash with the last id of any log, see save-items.lua; empty in a Redis Cluster
--
-- Exports all its top-level names.

local logs, given, calls, batch, maxWaiting, clock = ARGV[1], ARGV[2], ARGV[3], ARGV[4], tonumber(ARGV[5]), ARGV[6]

local now = serverMs()

-- One budget for the whole script. A command costs 1, and so do an element of a list and a kilobyte of a log entry. When it is
-- used up, no further call begins, and loops stop where the next script can continue.
local BUDGET = 3000
local spent = 0

local function spend(cost) spent = spent + cost end
local function isSpent() return spent >= BUDGET end
local function isHalfSpent() return 2 * spent >= BUDGET end

local function command(...)
  spent = spent + 1
  return redis.call(...)
end

-- A command that returns a list.
local function list(...)
  local found = command(...)
  spend(#found)
  return found
end

local function digits(number) return string.format('%.0f', number) end

-- A sortable id has leading zeros, see `sortable`. This removes them.
local function idAt(sortableId) return string.format('%.0f-%.0f', numbersOf(sortableId)) end

local allLogs, logOf = {}, {}
for number, lock, items, counts, subs in logs:gmatch('(%S+) (%S+) (%S+) (%S+) (%S+)') do
  local log = { number = tonumber(number), lock = lock, items = items, counts = counts, subs = subs, parts = {} }
  allLogs[#allLogs + 1], logOf[log.number] = log, log
end

-- An error means that the partition is on another master.
local isLocked = {}
local function isHere(log)
  if isLocked[log.lock] == nil then isLocked[log.lock] = redis.pcall('EXISTS', log.lock) ~= 0 end
  return not isLocked[log.lock]
end

local function logAt(number)
  local log = logOf[number]
  if not log or not isHere(log) then error({ err = 'TRYAGAIN the partition is on another master, or being moved' }) end
  return log
end

-- How many items were saved and erased, and the newest one whose content has expired. The entries up to `trimmed` are
-- only in the archive, and `archived` is their number.
local function countsOf(log)
  if not log.counted then
    local saved, deleted, expired, trimmed, archived =
      unpack(command('HMGET', log.counts, 'saved', 'deleted', 'expired', 'trimmed', 'archived'))
    log.counted = { saved = tonumber(saved or 0), deleted = tonumber(deleted or 0), expired = expired or '0-0' }
    log.counted.trimmed, log.counted.archived = trimmed or '0-0', tonumber(archived or 0)
  end
  return log.counted
end

local function hasExpired(log, id) return not isAfter(id, countsOf(log).expired) end

-- How many items can still be read.
local function storedIn(log) return command('XLEN', log.items) + countsOf(log).archived end

-- An id after which only future items follow. Without the clock of save-items.lua, it costs the last entry.
local function lastIdIn(log)
  log.lastId = log.lastId or clock ~= '' and command('HGET', clock, 'clock')
  if not log.lastId then
    local last = command('XREVRANGE', log.items, '+', '-', 'COUNT', 1)[1]
    for _, field in ipairs(last and last[2] or {}) do spend(#field / 1024) end
    local trimmed = countsOf(log).trimmed
    log.lastId = last and last[1] or hasExpired(log, trimmed) and countsOf(log).expired or trimmed
  end
  return log.lastId
end

-- The calls, by their kind.
local run = {}
