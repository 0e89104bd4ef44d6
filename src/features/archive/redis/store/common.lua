#!lua flags=allow-oom,allow-cross-slot-keys
-- What subscriptions.lua, uploads.lua, steps.lua, forget.lua, resize.lua and catch-up.lua share. With run.lua, they are one
-- script. It also runs when Redis is full, because it frees memory.
--
-- ARGV:
--   1 step   the name of a function in `steps`, `resize` or `catchUp`
--   2 calls  JSON: the arguments of the step for each partition, with `keys`; see archiver-store.ts
--
-- The keys of a partition, besides those of save-items.lua:
--   catalog  sorted set  its segments, in the order of their ids; see catalog.ts
--   erased   set         ids of erased items that the archive does not list yet
--   sweep    set         ids of erased items that need no further list, and whose bytes may still be in a file
--   digests  set         "DIGEST NOTE" of erased webhooks that the archive does not list yet, see erase-items.lua and
--                        erased-heads.lua
--   setup                only in partition 0: the keys of the stored sources and subscriptions, see keys.ts
-- The fields in its counts:
--   archive      the id of the archive
--   round        grows with each step. Journal files have it, too, which reveals a Redis that is older than the archive
--   currentMs    when an archiver last found it current. It reveals an older Redis whose round is higher, see data/epochs.ts
--   catchingUp   set from the first step of a catch-up until its last
--   cataloguing  the ticket of the catch-up that is writing its catalog in several steps. Each new catalog resets it
--   plan         in a catch-up: a digest of the ranges and sizes in the catalog that was written last
--   additions    in a catch-up: how many of its steps have added items to the index
--   olderUntil   the round after a catch-up that has found Redis older, and may have restored a part of the subscriptions
--   catchUps     how often Redis has caught up with the archive
--   caughtUpMs   when it last did. Two catch-ups begin the same epoch if Redis is lost again before a journal file has it
--   checkpoints  how many checkpoints have begun. Their sweeps delete the journal files that came before
--   removals     how many of these sweeps have been allowed to delete
--   restoring NAME  during a catch-up: the stamp of a subscription that is restored in several steps
--   journaled    the last id in the journal
--   sealed       the last id in a segment; sealedItems: about how many items were saved until then
--   claimedBy    the archiver that has the lease, and builds the next segment; claimedMs: when it last made progress. See partition-lease.ts
--   trimmed      the entries up to this id have left the log; archived: how many of them are still readable
--   cleared      no segment has an expired content up to this id
--   sweptMs      no file has an item that was erased before this time, or a content that had expired by then
--   fenceMs      when the last sweep with an erasure began, as `currentMs`. It and `uploads` are for uploads.lua
--   lastList     the name of the newest list of erased ids
--   erasedAgainMs  when an erased item last left a restored backup, or the copy of a move; see erasure-facts.ts
--   noted        how many erasures reached `erased`. A migration looks for the others that `deleted` counts
--   redacted     how often a text of a subscription was removed, see features/delivery/redis/parts.lua; redactedSwept:
--                how many of these are in no file
--   unparked     equal to `redacted` if all texts that wait for a sweep were removed without an erasure
--   raised       since when contents may leave Redis, in milliseconds
--   problems     only in partition 0: JSON with what an archiver has last reported, and when; see archive-health.ts
--   relieved     when an archiver last did a step to free memory, in milliseconds; see memory-wait.ts

local step, calls = ARGV[1], ARGV[2]
local NO_ID = '0-0'
-- See data-version.ts.
local DATA_VERSION, FORGETTING_VERSION = 7, 8
-- See data/epochs.ts.
local EPOCH_ROUNDS = 1e9

local steps, catchUp = {}, {}
-- The reply of a step in `catchUp` that another catch-up has overtaken.
local REFUSED = {}

local function bytesOf(hex) return (hex:gsub('..', function(pair) return string.char(tonumber(pair, 16)) end)) end

local function markOf(keys, name) return redis.call('HGET', keys.counts, name) or NO_ID end
local function countOf(keys, name) return tonumber(redis.call('HGET', keys.counts, name) or 0) end
local function setCount(keys, name, count) redis.call('HSET', keys.counts, name, string.format('%.0f', count)) end

local function isCatchingUp(keys) return countOf(keys, 'catchingUp') > 0 end

local function raiseVersion(keys, version)
  if tonumber(redis.call('HGET', keys.meta, 'version') or 0) < version then redis.call('HSET', keys.meta, 'version', version) end
end

-- Marks only move forward.
local function advance(keys, name, id)
  if isAfter(id, markOf(keys, name)) then redis.call('HSET', keys.counts, name, id) end
end

-- The last id that the log has given, even if its entry is gone.
local function tailOf(keys)
  if redis.call('EXISTS', keys.items) == 0 then return NO_ID end
  local info = redis.call('XINFO', 'STREAM', keys.items)
  for i = 1, #info, 2 do
    if info[i] == 'last-generated-id' then return info[i + 1] end
  end
end

-- Removes the entries up to this id from the log, and returns how many. A trim that ends at an erased entry can leave an empty
-- node, and Redis 8.8.0 then cannot load its own snapshot (redis/redis#15808). So it ends at an entry that stays.
local function removeUpTo(keys, id)
  local kept = redis.call('XRANGE', keys.items, '(' .. id, '+', 'COUNT', 1)[1]
  if not kept then return redis.call('XTRIM', keys.items, 'MAXLEN', 0) end
  return redis.call('XTRIM', keys.items, 'MINID', kept[1])
end

-- The hash and the sorted set of features/delivery/redis/versions.lua.
local function versionKeysOf(keys, name)
  return keys.subscriptions .. name .. ':versions', keys.subscriptions .. name .. ':confirmed'
end

local function scoreAt(key, index) return redis.call('ZRANGE', key, index, index, 'WITHSCORES')[2] end

local function setupStampOf(keys) return redis.call('HGETALL', keys.setup.stamp)[2] or '' end

-- Replaces the stored sources and subscriptions, unless they have changed since the stamp `call.base`.
local function writeSetup(keys, call)
  if setupStampOf(keys) ~= call.base then return 0 end
  redis.call('DEL', keys.setup.entries)
  for field, record in pairs(call.records) do redis.call('HSET', keys.setup.entries, field, record) end
  redis.call('HSET', keys.setup.stamp, 'stamp', call.stamp)
  return 1
end

-- It never goes back, whatever the clock does.
local function noteCurrent(keys, atLeastMs) setCount(keys, 'currentMs', math.max(serverMs(), countOf(keys, 'currentMs'), atLeastMs)) end
