#!lua flags=allow-oom
-- Records a finished step, unless the partition is empty, or is being moved: its copy could lack the work.
--
-- KEYS:
--   1 lock    string  of the partition, see keys.ts
--   2 meta    hash    of the partition
--   3 counts  hash    of the partition
--
-- ARGV:
--   1 progress  see progress.ts
--
-- Returns nothing.

local lock, meta, counts = KEYS[1], KEYS[2], KEYS[3]
local progress = ARGV[1]

if redis.call('EXISTS', lock) == 0 and #redis.call('HGETALL', meta) > 0 then redis.call('HSET', counts, 'migrated', progress) end
