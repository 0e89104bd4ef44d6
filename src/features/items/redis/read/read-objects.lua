#!lua flags=no-writes
-- Reads the heads of objects and the entries of their versions in one partition. It reads no item.
--
-- KEYS:
--   1 index  start of the keys of the index
--
-- ARGV:
--   1 buckets  of the index
--   2 what     one of these, with its further arguments:
--     head     the digest of an object. Returns the id and number of its newest version, and the mark of the content with the
--              highest version of its sender. The id is empty if there is none
--     newest   the digests of objects in one text. Returns one text with such an id and number for each, and spaces between them
--     objects  the end of the digests of a source, the first bucket of heads, and a count. Returns the next bucket, and one text
--              with the fields of whole buckets, at least so many unless they end
--     history  the digest of an object, the highest number or 0, and a count. Returns the next number or 0, and then the id
--              and number of each version, newest first; an empty id if it is gone

local index, buckets, what = KEYS[1], tonumber(ARGV[1]), ARGV[2]
local HEAD_BUCKETS = 256
-- A step blocks Redis. An entry costs 1.
local BUDGET, BUCKET_COST = 4000, 8
local found = {}

if what == 'head' then
  local head = readHead(index, ARGV[3])
  return { newestId(index, buckets, ARGV[3], head) or '', head.number, head.mark:sub(1, CONTENT_BYTES) .. highestOf(head) }
elseif what == 'newest' then
  for at = 1, #ARGV[3], OBJECT_BYTES do
    local object = ARGV[3]:sub(at, at + OBJECT_BYTES - 1)
    local head = readHead(index, object)
    found[#found + 1] = string.format('%s %.0f', newestId(index, buckets, object, head) or '', head.number)
  end
  return { table.concat(found, ' ') }
elseif what == 'objects' then
  local owner, count = ARGV[3], tonumber(ARGV[5])
  found[1] = tonumber(ARGV[4])
  while found[1] < HEAD_BUCKETS and #found <= count do
    for _, field in ipairs(redis.call('HKEYS', headsKey(index, owner, found[1]))) do found[#found + 1] = field end
    found[1] = found[1] + 1
  end
  return { found[1], table.concat(found, '', 2) }
else
  local object, from, count, spent = ARGV[3], tonumber(ARGV[4]), tonumber(ARGV[5]), 0
  local newest = readHead(index, object).number
  found[1] = from == 0 and newest or math.min(from, newest)
  while found[1] > 0 and #found <= 2 * count and spent < BUDGET do
    local start = versionDigest(object, found[1], '')
    local key = bucketKeyOf(index, buckets, start)
    local digests = redis.call('HKEYS', key)
    local id = ''
    for _, digest in ipairs(digests) do
      -- A version that came back after a loss of Redis can have the number of a later one.
      local other = isVersion(digest) and digest:sub(1, #start) == start and redis.call('HGET', key, digest)
      if other and (id == '' or isAfter(other, id)) then id = other end
    end
    found[#found + 1] = id
    found[#found + 1] = found[1]
    found[1], spent = found[1] - 1, spent + BUCKET_COST + #digests
  end
end
return found
