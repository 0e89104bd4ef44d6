#!lua flags=allow-oom
-- Stores one change of the configuration with its history, unless another one came first. It also runs when Redis is full: its
-- data is bounded, and a subscription may have to change to make room.
--
-- KEYS:
--   1 lock      string  of partition 0, see keys.ts
--
-- ARGV:
--   1 stampKey    hash    see keys.ts. These three are no KEYS, because users.acl does not let a script name them
--   2 entries     hash    see keys.ts
--   3 history     stream  see keys.ts
--   4 json                the `Commit` of stored-entry.ts, with each change as a text
--   5 maxChanges          the length of the history
--
-- Returns 1 if it is stored, and 0 if the stamp is not `base`. With 1 it always writes, because otherwise WAIT confirms nothing.

local lock = KEYS[1]
local stampKey, entries, history, json, maxChanges = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]

if redis.call('EXISTS', lock) == 1 then return redis.error_reply('TRYAGAIN the partition is being moved') end
local commit = cjson.decode(json)
if (redis.call('HGET', stampKey, 'stamp') or '') ~= commit.base then return 0 end

for field, record in pairs(commit.records) do redis.call('HSET', entries, field, record) end
for _, field in ipairs(commit.removed) do redis.call('HDEL', entries, field) end
for _, change in ipairs(commit.changes) do redis.call('XADD', history, 'MAXLEN', maxChanges, '*', 'change', change) end
redis.call('HSET', stampKey, 'stamp', commit.stamp)
return 1
