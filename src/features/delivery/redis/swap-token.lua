#!lua flags=allow-oom
-- See `SwapToken` in features/delivery/token-slots.ts.
--
-- KEYS:
--   1 lock  string  of partition 0, see keys.ts
--
-- ARGV:
--   1 slot        see `tokenKey` in keys.ts. No KEY, because users.acl does not let a script name it
--   2 known       what the caller has last seen
--   3 wanted      what replaces it; empty to delete it
--   4 forSeconds  how long that is kept
--
-- Returns what the slot has afterwards.

local lock = KEYS[1]
local slot, known, wanted, forSeconds = ARGV[1], ARGV[2], ARGV[3], ARGV[4]

if redis.call('EXISTS', lock) == 1 then return redis.error_reply('TRYAGAIN the partition is being moved') end
local present = redis.call('GET', slot)
if present and present ~= known then return present end
if wanted == '' then redis.call('DEL', slot) else redis.call('SET', slot, wanted, 'EX', forSeconds) end
return wanted
