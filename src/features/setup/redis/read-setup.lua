#!lua flags=allow-oom
-- Reads all stored sources and subscriptions at once, unless the caller has them already.
--
-- KEYS:
--   1 lock  string  of partition 0, see keys.ts. It leads the script to the master of that partition
--
-- ARGV:
--   1 stampKey  hash    see keys.ts. No KEY, because users.acl does not let a script name it
--   2 entries   hash    see keys.ts
--   3 known             the stamp that the caller has
--
-- Returns an empty list if the stamp is still the known one. Otherwise the stamp, and then each field with its record.

local lock = KEYS[1]
local stampKey, entries, known = ARGV[1], ARGV[2], ARGV[3]

local stamp = redis.call('HGET', stampKey, 'stamp') or ''
if stamp == known then return {} end
if stamp == '' then return { stamp } end

local reply = { stamp }
for _, field in ipairs(redis.call('HKEYS', entries)) do
  reply[#reply + 1] = field
  reply[#reply + 1] = redis.call('HGET', entries, field)
end
return reply
