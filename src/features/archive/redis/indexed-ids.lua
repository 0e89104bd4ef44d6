-- The ids that the index has for some digests of one partition.
--
-- KEYS: the bucket of each digest
-- ARGV:
--   1 digests  each after its length in one byte
-- Returns the ids with a space between them. A digest that the index lacks has an empty one.
local digests = ARGV[1]
local ids, at, digest = {}, 1, nil
for i, bucket in ipairs(KEYS) do
  digest, at = struct.unpack('Bc0', digests, at)
  ids[i] = redis.call('HGET', bucket, digest) or ''
end
return table.concat(ids, ' ')
