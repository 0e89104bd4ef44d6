#!lua flags=allow-oom
-- What rewrite.sh writes to Redis. Also runs when Redis is full, because that is when people erase items.
--
-- KEYS:
--   1 meta  hash  of partition 0
--
-- ARGV:
--   1 field  to set. With 'rewrite-turn', only if no other node has the turn
--   2 value  with 'rewrite-turn', the node
--   3 turnMs  for how long it has the turn; 0 gives it back
--
-- Returns one of:
--   'done'   it is written
--   'taken'  another node has the turn
--   'empty'  Redis has no data yet

local meta = KEYS[1]
local field, value, turnMs = ARGV[1], ARGV[2], tonumber(ARGV[3])

-- With any key, an empty master would look filled, and nodes with data would follow it; see may_delete_us in start-redis.sh.
if not redis.call('HMGET', meta, 'partitions')[1] then return 'empty' end
if field == 'rewrite-turn' then
  local time = redis.call('TIME')
  local nowMs = time[1] * 1000 + math.floor(time[2] / 1000)
  local node, untilMs = (redis.call('HMGET', meta, field)[1] or ''):match('^(%S+) (%d+)$')
  local leftMs = tonumber(untilMs or 0) - nowMs
  -- A turn that lasts much longer is from a clock that was ahead.
  if node ~= value and leftMs > 0 and leftMs < 120000 then return 'taken' end
  value = string.format('%s %d', value, nowMs + turnMs)
end
redis.call('HSET', meta, field, value)
return 'done'
