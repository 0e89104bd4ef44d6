#!lua flags=allow-oom,allow-cross-slot-keys
-- Returns the ends of the logs of some partitions.
--
-- It always writes a mark, because without a write, WAIT confirms nothing. A replica with the mark has all earlier
-- entries. It also runs when Redis is full.
--
-- ARGV for each partition, because KEYS must be in one slot of a Redis Cluster:
--   1 mark    string  without meaning
--   2 items   stream  the log
--   3 counts  hash    saved, expired, trimmed
--
-- Returns one array for each partition:
--   {saved, id}  the number of items that were ever saved, and the last entry, even if it has left the log; else 0-0
--   {}           the partition is on another master, or on its way there

local EACH = 3
local isMarked = false

local function lastRemoved(counts)
  local expired, trimmed = unpack(redis.call('HMGET', counts, 'expired', 'trimmed'))
  return isAfter(trimmed, expired) and trimmed or expired or '0-0'
end

local function tailOf(mark, items, counts)
  if not isMarked then redis.call('SET', mark, '1') end
  isMarked = true
  local last = redis.call('XREVRANGE', items, '+', '-', 'COUNT', 1)[1]
  local id = last and last[1] or lastRemoved(counts)
  return { redis.call('HGET', counts, 'saved') or '0', id }
end

local tails = {}
for k = 1, #ARGV, EACH do
  local isHere, tail = pcall(tailOf, unpack(ARGV, k, k + EACH - 1))
  tails[#tails + 1] = isHere and tail or {}
end
return tails
