#!lua flags=allow-oom
-- Removes some of the expired contents of a partition, oldest first. The index still recognises their duplicates.
--
-- It also runs when Redis is full, because it frees memory. Replicas get the mark and the removal in one step.
--
-- It keeps the source of items without a deduplication key: the same body from another source is a new event.
--
-- KEYS:
--   1 items   stream  the log of the partition
--   2 counts  hash    expired: the id of the newest item whose content is removed, or is about to be; archived: how many
--                     items are only in the archive, whose files the archiver clears up to `expired`; sourced: the
--                     last id that `sources` covers
--   3 lock    string  of the partition, see keys.ts
--
-- ARGV:
--   1 retentionMs  how long contents are kept
--   2 nowMs        the time of the caller
--   3 firstId      the first of the next items that are only in the archive and due; empty if there are none
--   4 lastId       the last of them
--   5 count        their number
--   6 sources      stream: from the id of an entry until the next one, items without a key had this source. No KEY, because
--                  users.acl does not let a script name it
--
-- Returns 1 if there may be more expired contents, else 0.

local items, counts, lock = KEYS[1], KEYS[2], KEYS[3]
local retentionMs, nowMs, firstId, lastId, count, sources = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5], ARGV[6]
-- A step ends at the first of these limits, because it blocks Redis.
local MAX_REMOVED, MAX_READ_BYTES, READ_AT_ONCE = 200, 1048576, 4
-- No source has a space in its name.
local UNKNOWN = ' '

if redis.call('EXISTS', lock) == 1 then return redis.error_reply('TRYAGAIN the partition is being moved') end

-- The earlier of two clocks: a single wrong one must not remove contents too soon.
local first = math.min(nowMs, math.floor(serverMs() / 1000) * 1000) - retentionMs
local firstKept = string.format('%.0f-0', first)

local function expireArchived()
  if firstId == '' or not isAfter(firstKept, lastId) then return 0 end
  -- Another instance was faster.
  if not isAfter(firstId, redis.call('HGET', counts, 'expired')) then return 1 end
  redis.call('HSET', counts, 'expired', lastId)
  redis.call('HINCRBY', counts, 'archived', '-' .. count)
  return 1
end

local function idAfter(id)
  local ms, seq = id:match('(%d+)-(%d+)')
  return string.format('%s-%.0f', ms, seq + 1)
end

local function hasKey(details)
  local isJson, fields = pcall(cjson.decode, details)
  return isJson and fields.dedupKey ~= nil
end

-- The id of each of the oldest entries up to lastDue, and its source unless it has a key.
local function readOldest(lastDue)
  local oldest, bytes, from = {}, 0, '-'
  repeat
    for _, entry in ipairs(redis.call('XRANGE', items, from, lastDue, 'COUNT', READ_AT_ONCE)) do
      local id, fields = entry[1], entry[2]
      oldest[#oldest + 1] = { id = id, source = not hasKey(fields[6] or '{}') and fields[4]:match('^%w (%S*) ') }
      bytes, from = bytes + #fields[2] + #(fields[8] or ''), idAfter(id)
    end
  until oldest[#oldest].id == lastDue or #oldest >= MAX_REMOVED or bytes >= MAX_READ_BYTES
  return oldest
end

local function noteSources(oldest)
  local newest = redis.call('XREVRANGE', sources, '+', '-', 'COUNT', 1)
  local current = newest[1] and newest[1][2][2] or UNKNOWN
  local function note(id, source)
    if source ~= current then redis.call('XADD', sources, id, 's', source) end
    current = source
  end
  local sourced, expired, trimmed = unpack(redis.call('HMGET', counts, 'sourced', 'expired', 'trimmed'))
  -- The archiver may have removed entries since the last step.
  local hasGap = isAfter(expired, sourced) or isAfter(trimmed, sourced)
  if sourced and hasGap and idAfter(sourced) ~= oldest[1].id then note(idAfter(sourced), UNKNOWN) end
  for _, entry in ipairs(oldest) do
    if entry.source then note(entry.id, entry.source) end
  end
  redis.call('HSET', counts, 'sourced', oldest[#oldest].id)
end

local last = redis.call('XREVRANGE', items, '(' .. firstKept, '-', 'COUNT', 1)[1]
if not last then return expireArchived() end
local oldest = readOldest(last[1])
noteSources(oldest)
redis.call('HSET', counts, 'expired', last[1])
-- What is only in the archive is older than any entry.
if redis.call('HGET', counts, 'archived') then redis.call('HSET', counts, 'archived', 0) end
local lastRemoved = oldest[#oldest].id
-- The trim must end at an entry that stays, see `removeUpTo` in features/archive/redis/store/common.lua.
local kept = redis.call('XRANGE', items, idAfter(lastRemoved), '+', 'COUNT', 1)[1]
if kept then redis.call('XTRIM', items, 'MINID', kept[1]) else redis.call('XTRIM', items, 'MAXLEN', 0) end
return lastRemoved == last[1] and 0 or 1
