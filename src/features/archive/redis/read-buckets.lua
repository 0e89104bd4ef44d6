#!lua flags=no-writes
-- Reads some buckets of an index.
--
-- KEYS: hashes, digest -> stream id
--
-- Returns for each of them its digests and ids, in turns.

local buckets = {}
for i, key in ipairs(KEYS) do buckets[i] = redis.call('HGETALL', key) end
return buckets
