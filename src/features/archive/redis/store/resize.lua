-- The steps that give the index of a partition another number of buckets. All can be repeated, also by several processes at once.
--
-- The fields in its counts, which exist only after the first resize:
--   buckets    the number in use, or 0 while entries move. Whoever has used another number is refused, see data/kept-counts.ts
--   resizes    counts the requests for another number. The highest one wins, in Redis and in the journal
--   resizeTo   the number of that request
--   resizeAt   the next bucket whose entries move. resizeEnd: no entry was in this bucket or a later one

-- See data-version.ts.
local RESIZING_VERSIONS = 1000
local MAX_BUCKETS = 65536
-- A step blocks Redis. An entry costs 1.
local RESIZE_BUDGET, RESIZE_BUCKET_COST, DIGESTS_AT_ONCE = 2000, 1, 1000

local resize = {}

local function isResizing(keys) return redis.call('HGET', keys.counts, 'buckets') == '0' end

-- An empty Redis gets its meta hash from the catch-up, which calls this again.
local function describeResize(keys)
  local buckets, resizes = unpack(redis.call('HMGET', keys.counts, 'buckets', 'resizes'))
  local version = tonumber(redis.call('HGET', keys.meta, 'version') or 0) % RESIZING_VERSIONS
  if not buckets or version == 0 then return end
  if buckets == '0' then return redis.call('HSET', keys.meta, 'version', RESIZING_VERSIONS + version) end
  redis.call('HSET', keys.meta, 'version', version, 'buckets', buckets, 'resizes', resizes)
end

-- The first bucket that no entry is in, and whether the entries are where `to` buckets have them.
local function extentOf(keys, to)
  if isResizing(keys) then return math.max(countOf(keys, 'resizeEnd'), countOf(keys, 'resizeTo')), false end
  local buckets = tonumber(redis.call('HGET', keys.counts, 'buckets') or redis.call('HGET', keys.meta, 'buckets') or 0)
  if buckets > 0 then return buckets, buckets == to end
  -- An unfinished rebuild has not noted its number yet.
  return MAX_BUCKETS, not isCatchingUp(keys)
end

-- Does nothing if the partition has this request already, or a later one.
function resize.beginResize(keys, call)
  local resizes = countOf(keys, 'resizes')
  if call.resizes < resizes or call.resizes == resizes and call.to <= countOf(keys, 'resizeTo') then return 0 end
  local extent, isInPlace = extentOf(keys, call.to)
  redis.call('HSET', keys.counts, 'resizes', call.resizes, 'resizeTo', call.to, 'buckets', isInPlace and call.to or 0)
  if not isInPlace then redis.call('HSET', keys.counts, 'resizeAt', 0, 'resizeEnd', extent) end
  describeResize(keys)
  return 1
end

-- All entries leave the hash, also those that return: Redis makes only a new hash compact.
local function moveBucket(keys, bucket, buckets)
  local entries, digests = redis.call('HGETALL', keys.index .. bucket), {}
  for i = 1, #entries, 2 do digests[#digests + 1] = entries[i] end
  for first = 1, #digests, DIGESTS_AT_ONCE do
    redis.call('HDEL', keys.index .. bucket, unpack(digests, first, math.min(#digests, first + DIGESTS_AT_ONCE - 1)))
  end
  for i = 1, #entries, 2 do
    -- As `placementOf` in keys.ts.
    redis.call('HSETNX', keys.index .. struct.unpack('>I4', entries[i], 3) % buckets, entries[i], entries[i + 1])
  end
  return #digests
end

-- Returns how many buckets are left.
function resize.moveEntries(keys)
  if not isResizing(keys) then return 0 end
  local bucket, extent, to, spent = countOf(keys, 'resizeAt'), countOf(keys, 'resizeEnd'), countOf(keys, 'resizeTo'), 0
  while bucket < extent and spent < RESIZE_BUDGET do
    bucket, spent = bucket + 1, spent + RESIZE_BUCKET_COST + moveBucket(keys, bucket, to)
  end
  setCount(keys, 'resizeAt', bucket)
  return extent - bucket
end

function resize.finishResize(keys, call)
  local isAsked = call.resizes == countOf(keys, 'resizes') and call.to == countOf(keys, 'resizeTo')
  if not isAsked or countOf(keys, 'resizeAt') < countOf(keys, 'resizeEnd') then return 0 end
  redis.call('HSET', keys.counts, 'buckets', call.to)
  redis.call('HDEL', keys.counts, 'resizeAt', 'resizeEnd')
  -- The walk of features/erasure/redis/forget-items.lua begins again, because entries have moved into buckets that it had passed.
  local last = (redis.call('HGET', keys.counts, 'walk') or ''):match('^%d+ (%S+)$')
  if last then redis.call('HSET', keys.counts, 'walk', '0 ' .. last) end
  describeResize(keys)
  return 1
end
