#!lua flags=allow-oom
-- Erases the counts and rejections of a client or source. counters.lua describes both.
--
-- KEYS:
--   1 lock    string  of partition 0, see keys.ts
--   2 counts  hash    of partition 0. It is always written, because without a write, WAIT confirms nothing
--
-- ARGV:
--   1 json  `keys` are deleted, and the lists of rejections in `lists` lose their lines with this `reason`
--
-- Returns 1.

local lock, counts = KEYS[1], KEYS[2]
local json = ARGV[1]

local call = cjson.decode(json)
if redis.call('EXISTS', lock) == 1 then return redis.error_reply('TRYAGAIN the partition is being moved') end
redis.call('DEL', unpack(call.keys))
for _, key in ipairs(call.lists) do
  local text, kept = redis.call('GET', key), {}
  for line, reason in (text or ''):gmatch('(%d+ (%S+) [^\n]+)') do
    if reason ~= call.reason then kept[#kept + 1] = line end
  end
  if text then redis.call('SET', key, table.concat(kept, '\n'), 'KEEPTTL') end
end
redis.call('HINCRBY', counts, 'commits', 1)
return 1
