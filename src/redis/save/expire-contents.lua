#!lua flags=allow-oom
-- Removes some of the expired contents of a partition, oldest first. The index still recognises their duplicates.
--
-- It also runs when Redis is full, because it frees memory. Replicas get the mark and the removal in one step.
--
-- KEYS:
--   1 items   stream  the log of the partition
--   2 counts  hash    expired: the id of the newest item whose content is removed, or is about to be; archived: how many
--                     items are only in the archive, whose files the archiver clears up to `expired`
--   3 lock    string  of the partition, see keys.ts
--
-- ARGV:
--   1 retentionMs  how long contents are kept
--   2 nowMs        the time of the caller
--   3 firstId      the first of the next items that are only in the archive and due; empty if there are none
--   4 lastId       the last of them
--   5 count        their number
--
-- Returns 1 if there may be more expired contents, else 0.

local items, counts, lock = KEYS[1], KEYS[2], KEYS[3]
local retentionMs, nowMs, firstId, lastId, count = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]
-- 200 take 12 us if they are small, 7 ms if they have 1 MB each.
local MAX_REMOVED, MAX_BLOCK = 200, 100

if redis.call('EXISTS', lock) == 1 then return redis.error_reply('TRYAGAIN the partition is being moved') end

-- The earlier of two clocks: a single wrong one must not remove contents too soon.
local first = math.min(nowMs, redis.call('TIME')[1] * 1000) - retentionMs
local firstKept = string.format('%.0f-0', first)

local function sortable(id) return string.format('%015.0f-%015.0f', (id or '0-0'):match('(%d+)-(%d+)')) end

local function expireArchived()
  if firstId == '' or sortable(lastId) >= sortable(firstKept) then return 0 end
  -- Another instance was faster.
  if sortable(firstId) <= sortable(redis.call('HGET', counts, 'expired')) then return 1 end
  redis.call('HSET', counts, 'expired', lastId)
  redis.call('HINCRBY', counts, 'archived', '-' .. count)
  return 1
end

local last = redis.call('XREVRANGE', items, '(' .. firstKept, '-', 'COUNT', 1)[1]
if not last then return expireArchived() end
redis.call('HSET', counts, 'expired', last[1])
-- What is only in the archive is older than any entry.
if redis.call('HGET', counts, 'archived') then redis.call('HSET', counts, 'archived', 0) end
-- With ~, it removes only whole blocks of the log, which is fast. The last step removes less than one block.
local removed = redis.call('XTRIM', items, 'MINID', '~', firstKept, 'LIMIT', MAX_REMOVED)
if removed >= MAX_REMOVED - MAX_BLOCK then return 1 end
redis.call('XTRIM', items, 'MINID', firstKept)
return 0
