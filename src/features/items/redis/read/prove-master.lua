#!lua flags=allow-oom,allow-cross-slot-keys
-- Says which partitions this node serves, and writes a mark that the replicas can confirm. It also runs when Redis is full.
--
-- ARGV, because KEYS must be in one slot of a Redis Cluster:
--   1 writes  empty if nobody has to confirm
--
-- Then for each partition:
--   1 lock  string  exists while the partition is being moved, see keys.ts
--   2 mark  string  without meaning
--
-- Returns an array with 1 for each partition that is here, and 0 for one that is on another master, or on its way there.

local writes = ARGV[1] ~= ''

local served = {}
for k = 2, #ARGV, 2 do
  local lock, mark = ARGV[k], ARGV[k + 1]
  local isHere = redis.pcall('EXISTS', lock) == 0
  if isHere and writes then
    redis.call('SET', mark, '1')
    writes = false
  end
  served[#served + 1] = isHere and 1 or 0
end
return served
