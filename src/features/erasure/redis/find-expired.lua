#!lua flags=no-writes
-- Finds the digest of an item whose content has expired. Then only the index has it. Searches some of its buckets.
--
-- KEYS:
--   1 index  prefix of the index of the partition; the bucket follows. Hash: digest -> stream id
--
-- ARGV:
--   1 id     of the item
--   2 first  the first bucket
--   3 last   the last one
--
-- Returns the digest, 20 bytes, or nil.

local index = KEYS[1]
local id, first, last = ARGV[1], ARGV[2], ARGV[3]

for bucket = first, last do
  for i, found in ipairs(redis.call('HVALS', index .. bucket)) do
    -- Both commands return the same order.
    if found == id then return redis.call('HKEYS', index .. bucket)[i] end
  end
end
return nil
