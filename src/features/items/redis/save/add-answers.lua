#!lua flags=allow-oom
-- Counts responses for existing items, and notes which items were sent again. Also runs when Redis is full: larger numbers
-- need no memory, and the number of notes is limited.
--
-- KEYS:
--   1 counts  hash    duplicates, replayed
--   2 lock    string  of the partition, see keys.ts
--
-- ARGV:
--   1 duplicates  the number to add
--   2 replayed    the same
--   3 repeats     stream  in the order of time: i, the id of an item; n, how often it came; d, how often with another content.
--                 No KEY, because instances have the rights of subscriptions only within scripts
--   4 length      the approximate number of notes to keep
--   5 found       for each item a line: its id, n and d
--
-- Returns 1.

local counts, lock = KEYS[1], KEYS[2]
local duplicates, replayed, repeats, length, found = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]

if redis.call('EXISTS', lock) == 1 then return redis.error_reply('TRYAGAIN the partition is being moved') end
for id, n, d in found:gmatch('(%S+) (%d+) (%d+)') do
  redis.call('XADD', repeats, 'MAXLEN', '~', length, '*', 'i', id, 'n', n, 'd', d)
end
-- Last, because the caller sends the counts again after an error.
redis.call('HINCRBY', counts, 'duplicates', duplicates)
redis.call('HINCRBY', counts, 'replayed', replayed)
return 1
