-- Records the item of each idempotency key. In a cluster, the save script cannot do it, because the record is usually in
-- another partition than the item.
--
-- It always writes, because without a write, WAIT confirms nothing.
--
-- ARGV:
--   1 keyTtlSeconds  when a record expires
--   2 records        a line for each partition: its lock and its list of new records, see keys.ts, then the records.
--                    String with a TTL: the digest of the item. They are no KEYS, because those must be in one slot
--   3 digests        20 bytes for each record: the item of this request
--   4 isFull         1 if Redis is full: then no key is recorded. Otherwise absent
--
-- Returns for each record:
--   1      the key belongs to this item
--   0      it was used for another item
--   -1     it is new, and isFull
--   error  its partition is on another master, or on its way there

local keyTtlSeconds, records, digests, isFull = ARGV[1], ARGV[2], ARGV[3], ARGV[4] == '1'
local DIGEST_BYTES = 20

local results = {}

local function reserve(record, digest, new)
  local usedFor = redis.call('GET', record)
  if usedFor then
    redis.call('SET', record, usedFor, 'KEEPTTL')
    return usedFor == digest and 1 or 0
  end
  if isFull then return -1 end
  redis.call('SET', record, digest, 'EX', keyTtlSeconds)
  new[#new + 1] = record
  return 1
end

for line in records:gmatch('[^\n]+') do
  local lock, newRecords, rest = line:match('^(%S+) (%S+) (.*)$')
  local isMoving = redis.pcall('EXISTS', lock)
  local moved = type(isMoving) == 'table' and isMoving.err or isMoving == 1 and 'TRYAGAIN the partition is being moved'
  local new = {}
  for record in rest:gmatch('%S+') do
    local digest = digests:sub(#results * DIGEST_BYTES + 1, (#results + 1) * DIGEST_BYTES)
    results[#results + 1] = moved or reserve(record, digest, new)
  end
  if #new > 0 then redis.call('RPUSHX', newRecords, unpack(new)) end
end
return results
