#!lua flags=allow-oom
-- One step of FORGET_AFTER in a partition: says which items are old enough, and removes some of those from the index that no
-- file has any more. archiver/README.md explains the order. It also runs when Redis is full, because it frees memory.
--
-- KEYS:
--   1 items   stream  the log of the partition
--   2 counts  hash    see below
--   3 lock    string  of the partition, see keys.ts
--
-- ARGV:
--   1 periodMs  how long items are remembered
--   2 nowMs     the time of the caller
--   3 index     start of the keys of the index; the number of the bucket follows
--   4 buckets   their number
--   5 sources   stream  of expired items, see expire-contents.lua
--
-- The marks in the counts. Each is an id, and with an archive, each follows the one above it:
--   forgettable  the items up to this id are old enough, and their contents have expired
--   forgotten    no rebuild brings them back. forgottenItems: how many they are, without erased ones
--   unfiled      no file has their digests, so they may leave the index
--   unindexed    they have left it. walk: "BUCKET ID" while that is under way. walkedAt: when it last ended
-- Without an archive, this script moves `unfiled` itself, counts the items as it removes them, and then moves `forgotten`.
--
-- Returns 1 if there is more to do, else 0.

local items, counts, lock = KEYS[1], KEYS[2], KEYS[3]
local periodMs, nowMs, index, buckets, sources = ARGV[1], ARGV[2], ARGV[3], tonumber(ARGV[4]), ARGV[5]
-- A step blocks Redis. An entry costs 1.
local BUDGET, BUCKET_COST, SOURCES_AT_ONCE = 2000, 8, 500
-- A walk reads the whole index, so a large one is walked less often.
local PAUSE_MS_PER_ENTRY, MAX_PAUSE_MS = 20, 43200000
-- A mark that followed the clock would keep an idle Redis writing.
local MIN_STEP_MS = 60000

if redis.call('EXISTS', lock) == 1 then return 0 end
local moving, archive, expired, forgettable, forgotten, unfiled, unindexed, walk, walkedAt, resized = unpack(redis.call('HMGET',
  counts, 'moving', 'archive', 'expired', 'forgettable', 'forgotten', 'unfiled', 'unindexed', 'walk', 'walkedAt', 'buckets'))
-- See features/archive/redis/store/resize.lua.
if resized and tonumber(resized) ~= buckets then return 0 end
-- The copy of a partition must end with the same index as its source.
if moving or not expired then return 0 end

-- The earlier of two clocks: a single wrong one must not forget items too soon.
local now = math.min(nowMs, math.floor(serverMs() / 1000) * 1000)

local function hasPaused()
  local saved, deleted, gone = unpack(redis.call('HMGET', counts, 'saved', 'deleted', 'forgottenItems'))
  local entries = (saved or 0) - (deleted or 0) - (gone or 0)
  return math.abs(now - (walkedAt or 0)) >= math.min(MAX_PAUSE_MS, entries * PAUSE_MS_PER_ENTRY)
end

local function markForgettable()
  local lastMs = math.max(0, now - periodMs - 1)
  local last = string.format('%.0f-999999999999999', lastMs)
  -- New ids come after `expired` whatever the clock says, so a clock that was ahead cannot make later items forgettable.
  if isAfter(last, expired) then
    last = expired
  elseif lastMs - numbersOf(forgettable or '0-0') < MIN_STEP_MS then
    return
  end
  if not isAfter(last, forgettable) or not hasPaused() then return end
  -- Entries stay in the log for a moment after they have expired, and each of them needs its entry in the index.
  if redis.call('XRANGE', items, '-', last, 'COUNT', 1)[1] then return end
  forgettable = last
  redis.call('HSET', counts, 'forgettable', last)
end

-- Returns the next bucket.
local function unindex(bucket, last)
  local spent, uncounted, lastMs = 0, 0, numbersOf(last)
  while bucket < buckets and spent < BUDGET do
    local key, digests = index .. bucket, nil
    local ids = redis.call('HVALS', key)
    for i, id in ipairs(ids) do
      if tonumber(id:match('%d+')) <= lastMs and not isAfter(id, last) then
        -- Both commands return the same order, as long as nothing is removed in between.
        digests = digests or redis.call('HKEYS', key)
        redis.call('HDEL', key, digests[i])
        if isVersion(digests[i]) then
          afterUnindexing(index, digests[i], id)
          spent = spent + 2
        end
        if isAfter(id, forgotten) then uncounted = uncounted + 1 end
        spent = spent + 1
      end
    end
    bucket, spent = bucket + 1, spent + BUCKET_COST + #ids
  end
  if uncounted > 0 then redis.call('HINCRBY', counts, 'forgottenItems', uncounted) end
  return bucket
end

-- The last entry up to this id stays, because it also names the source of later items. Returns whether it is the only one left.
local function trimSources(last)
  local entries = redis.call('XRANGE', sources, '-', last, 'COUNT', SOURCES_AT_ONCE)
  for i = 1, #entries - 1 do redis.call('XDEL', sources, entries[i][1]) end
  return #entries < SOURCES_AT_ONCE
end

local bucket, last = (walk or ''):match('^(%d+) (%S+)$')
if not bucket then
  if not isAfter(unfiled, unindexed) then markForgettable() end
  if not archive and isAfter(forgettable, unfiled) then
    unfiled = forgettable
    redis.call('HSET', counts, 'unfiled', unfiled)
  end
  if not isAfter(unfiled, unindexed) then return 0 end
  bucket, last = 0, unfiled
end
bucket = unindex(tonumber(bucket), last)
if bucket < buckets or not trimSources(last) then
  redis.call('HSET', counts, 'walk', bucket .. ' ' .. last)
  return 1
end
redis.call('HSET', counts, 'walk', '', 'unindexed', last, 'walkedAt', string.format('%.0f', now))
if isAfter(last, forgotten) then redis.call('HSET', counts, 'forgotten', last) end
return 1
