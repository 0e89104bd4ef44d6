#!lua flags=no-writes
-- Finds the digests of items whose contents have expired. Then only the index has them. Searches some of its buckets.
--
-- KEYS:
--   1 index  prefix of the index of the partition; the bucket follows. Hash: digest -> stream id
--
-- ARGV:
--   1 ids    of the items, with spaces between them
--   2 first  the first bucket
--   3 last   the last one
--
-- Returns the id and the digest of each that it has found.

local index = KEYS[1]
local ids, first, last = ARGV[1], ARGV[2], ARGV[3]

local isWanted, found = {}, {}
for id in ids:gmatch('%S+') do isWanted[id] = true end
for bucket = first, last do
  local digests
  for i, id in ipairs(redis.call('HVALS', index .. bucket)) do
    if isWanted[id] then
      -- Both commands return the same order.
      digests = digests or redis.call('HKEYS', index .. bucket)
      found[#found + 1] = { id, digests[i] }
    end
  end
end
return found
