#!lua flags=no-writes,allow-cross-slot-keys
-- Counts open items for pulls that wait. states.lua explains the scores.
--
-- ARGV, because KEYS must be in one slot of a Redis Cluster:
--   1 asked  for each subscription a line: what to count (due, ready or leased), the key of its state in one partition, and the
--            keys of its open items
--
-- Returns for each subscription the count, how often `seek` was used, and the number of all its open items.

local asked = ARGV[1]

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local SCORES = { due = { -now, now }, ready = { 0, 0 }, leased = { '(' .. now, '+inf' } }

-- A partition can be on its way to another master.
local function numberOr0(...) return tonumber(redis.pcall(...) or 0) or 0 end

local found = {}
for kind, state, keys in asked:gmatch('(%a+) (%S+) ([^\n]+)') do
  local count, all = 0, 0
  for key in keys:gmatch('%S+') do
    local open = numberOr0('ZCARD', key)
    if open > 0 then count, all = count + numberOr0('ZCOUNT', key, unpack(SCORES[kind])), all + open end
  end
  found[#found + 1] = { count, numberOr0('HGET', state, 'replay'), all }
end
return found
