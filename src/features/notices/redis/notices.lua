#!lua flags=allow-oom
-- Keeps the ledger of notices, and notes which items are the service's own.
--
-- The ledger is the field `notices` in the state of each subscription that gets them: "VERSION JSON". So the archive has it, and
-- it moves with its partition. The highest version counts. `own` is a sorted set of the ids of the newest notices and heartbeats
-- of a partition, by their time. The field `own` of the counts is the number of all.
--
-- KEYS:
--   1 lock  string  of the partition, see keys.ts
--
-- ARGV:
--   1 json  the call, see `Calls` in notices.ts. It names the keys
--
-- Returns the reply of the call.

local lock = KEYS[1]
local json = ARGV[1]

local call = cjson.decode(json)
-- With twelve partitions, these are the heartbeats of 83 days.
local MAX_OWN = 2000

if redis.call('EXISTS', lock) == 1 then return redis.error_reply('TRYAGAIN the partition is being moved') end

if call.kind == 'exclude' then
  if redis.call('ZADD', call.own, call.ms, call.id) == 1 then redis.call('HINCRBY', call.counts, 'own', 1) end
  for _, id in ipairs(redis.call('ZRANGE', call.own, 0, -MAX_OWN - 1)) do redis.call('ZREM', call.own, id) end
  return 1
end

local version, text, states = 0, '', {}
for _, state in ipairs(call.states) do
  local pos, ledger = unpack(redis.call('HMGET', state, 'pos', 'notices'))
  if pos then states[#states + 1] = state end
  local number, rest = (ledger or ''):match('^(%d+) (.*)$')
  if number and tonumber(number) > version then version, text = tonumber(number), rest end
end
if call.kind == 'read' then return #states == 0 and {} or { version, text } end

if version ~= call.version or #states == 0 then return 0 end
for _, state in ipairs(states) do redis.call('HSET', state, 'notices', string.format('%d ', version + 1) .. call.text) end
return 1
