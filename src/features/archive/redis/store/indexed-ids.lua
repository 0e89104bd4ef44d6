-- The ids that the index has for some digests of one partition.
--
-- KEYS: the bucket of each digest
-- ARGV:
--   1 digests  20 bytes each
-- Returns the ids with a space between them. A digest that the index lacks has an empty one.
local digests = ARGV[1]
local ids = {}
for i, bucket in ipairs(KEYS) do ids[i] = redis.call('HGET', bucket, digests:sub(20 * i - 19, 20 * i)) or '' end
return table.concat(ids, ' ')
