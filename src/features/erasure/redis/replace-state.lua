#!lua flags=allow-oom
-- Replaces a field of the counts, unless it has changed. It also runs when Redis is full, because erasures free memory.
--
-- KEYS:
--   1 counts  hash
--   2 lock    string  of the partition, see keys.ts
--   3 meta    hash    of the partition
--
-- ARGV:
--   1 field
--   2 before  empty if there was none
--   3 text
--
-- Returns 1 if the field has this text now, else 0.

local counts, lock, meta = KEYS[1], KEYS[2], KEYS[3]
local field, before, text = ARGV[1], ARGV[2], ARGV[3]

if redis.call('EXISTS', lock) == 1 then return redis.error_reply('TRYAGAIN the partition is being moved') end
-- Any key would make a master that has lost its data look filled.
if #redis.call('HGETALL', meta) == 0 then return 0 end
if (redis.call('HGET', counts, field) or '') ~= before then return 0 end
redis.call('HSET', counts, field, text)
return 1
