#!lua flags=no-writes,allow-cross-slot-keys
-- Returns a digest of what the regular checks of an instance read, see change-check.ts. An ordinary save does not change it.
--
-- ARGV, because KEYS must be in one slot of a Redis Cluster:
--   1 partitions  for each one of this master, the keys of its meta hash, its counts and its lock

local partitions = ARGV[1]

local seconds = tonumber(redis.call('TIME')[1])
local found = {}
for meta, counts, lock in partitions:gmatch('(%S+) (%S+) (%S+)') do
  local marks = redis.call('HMGET', counts, 'clock', 'archive', 'round', 'journaled', 'sealed', 'migrated')
  -- The last id counts only while it is ahead of the clock.
  if marks[1] and tonumber(marks[1]:match('^%d+')) < (seconds + 1) * 1000 then marks[1] = '' end
  found[#found + 1] = { marks, redis.call('HGETALL', meta), redis.call('GET', lock) }
end
return redis.sha1hex(cjson.encode(found))
