-- Saves a batch of items atomically. It alone decides whether an item is new, in decideNext at the end.
-- A requester is one of the requests that want to save an item. save-script.ts writes the arguments, and adds ids.lua, objects.lua,
-- other-digest.lua and save-version.lua.
--
-- It always writes, if only a count: without a write, WAIT confirms nothing (Redis 7.2 and later).
--
-- No item is saved twice, because the script checks the index and saves in one atomic step. That does not depend on locks.
-- It checks the index first, so a duplicate never waits for a lock. It saves a new item only for the holder of its lock; for
-- others it records no idempotency key either.
--
-- In a Redis Cluster, one call saves items of all partitions of a master. So the keys are arguments: KEYS must be in one slot.
-- If a partition is not here, or is being moved, only its items are undecided.
--
-- ARGV:
--   1 keyTtlSeconds  how long an idempotency key is remembered
--   2 partitions     for each partition in the batch a line with five keys, a flag and a number, see below
--   3 clock          hash with the field `clock`, the last id in any log; empty in a cluster, where logs have different masters
--   4 batch          the short values of all items, packed, because one argument for each took longer than the rest of the script
-- then two for each item. They are not packed, because Lua reads every byte of a string again when it unpacks it:
--   content  the text, as it is stored
--   request  JSON of the original request of a webhook; otherwise empty
-- then:
--   isFull   1 if Redis is full: then no item is saved and no key recorded. Otherwise absent
-- The line of a partition:
--   1 items     stream  the log of the partition
--   2 counts    hash    saved; commits without a new item, so that they write, too; expired, see expire-contents.lua;
--                       versions, 1 once it has had a version of an object
--   3 index     start of the keys of its index; the number of the bucket follows. Hash: digest -> stream id
--   4 moveLock  string  exists while the partition is being moved, see keys.ts
--   5 sources   stream  of expired items, see expire-contents.lua
--   6 isArchived  1 if its counts must have the id of an archive, see kept-counts.ts
--   7 buckets   the number with which the caller has found the buckets, see features/archive/redis/store/resize.lua
-- The batch contains for each item, as in ITEM:
--   1 partition  its line in partitions, from 0
--   2 bucket     of the index
--   3 digest     20 bytes, binary. For a version, that of its object
--   4 other      empty, unless the data can have old digests, see other-digest.lua
--   5 lock       the key of its Redlock lock
--   6 lockValue  the value with which the caller acquired the lock; empty if it did not
--   7 kind       s for a string, j for another JSON value
--   8 details    JSON of the other stored fields; empty if there are none
--   9 late       empty, or for a webhook that is saved late: its time of arrival, and the start of the keys of notes, see
--                erase-items.lua
--   10 requesters  number of requesters
--   11 version     1 if the fields of save-version.lua follow
-- then for each requester, in the order of arrival, as in REQUESTER:
--   1 token     the request token
--   2 source    the source of the request
--   3 record    the record of its idempotency key: a string with a TTL, the digest of the item that the key was used for.
--               Empty if the token comes from none
--
-- Returns for each item its id if it was saved and no key was reused, or an array:
--   {'saved ID SOURCE TOKEN', false, reused}
--                                         saved now, for the first valid requester
--   {'duplicate ID SOURCE TOKEN', fields, reused, unrecorded}
--                                         saved earlier, by the request with this source and token. fields: those of the log
--                                         entry, false if they equal the request, EXPIRED if the content has expired.
--                                         unrecorded: tokens whose key could not be recorded because of isFull. Empty lists
--                                         are false, and most replies end after their text, because each value takes time
--   {'version', id, number, previous}     a version, saved now. previous: the id of the one before, if there is one
--   {'key_reused'}                        every requester's key was used for another item; nothing was saved
--   {'erased', id}                        a late webhook whose item was erased after its arrival; nothing was saved
--   {'unlocked'}                          a new item, and the caller does not hold its lock; nothing was saved
--   {'postponed'}                         a duplicate that did not fit into this reply
--   {'full'}                              a new item, and isFull; nothing was saved
--   {'damaged', id}                       the index names an item that is not in the log
--   {'moved', error}                      the partition of the item is on another master, on its way there, emptied or resized
-- or a result of save-version.lua. reused: tokens whose idempotency key was used for another item.

local PARTITION = '(%S+) (%S+) (%S+) (%S+) (%S+) (%d) (%d+)'
-- Numbers are big-endian, and each text follows its length.
local ITEM = '>B Bc0 c20 Bc0 Bc0 Bc0 Bc0 I4c0 Bc0 B B'
local REQUESTER = '>Bc0 Bc0 Bc0'
-- The second field of a log entry: kind, source and request token. Sources contain no space.
local META = '^(%w) (%S*) (.*)$'
-- Replaces an entry that has left the log: its own kind, no source and no token.
local EXPIRED = { 'c', '', 'm', 'x  ' }
-- Bytes of stored contents after which a reply takes no more, because the caller decodes them in one go. The next call decides the rest.
local MAX_RETURNED = 16777216

local keyTtlSeconds, partitions, clock, batch = ARGV[1], ARGV[2], ARGV[3], ARGV[4]
-- The arguments before it come in pairs.
local isFull = #ARGV % 2 == 1
local at, returned = 1, 0

-- For each move lock the error if its partition is not here, or else false.
local moved = {}
local keysOf = {}
for items, counts, index, moveLock, sources, isArchived, buckets in partitions:gmatch(PARTITION) do
  if moved[moveLock] == nil then
    local held = redis.pcall('MGET', moveLock)
    moved[moveLock] = held.err or held[1] and 'TRYAGAIN the partition is being moved'
  end
  local obstacle = moved[moveLock]
  if not obstacle then
    local kept = redis.call('HMGET', counts, 'archive', 'buckets')
    obstacle = isArchived == '1' and not kept[1] and 'LOADING the keys of the partition were deleted'
      or kept[2] and kept[2] ~= buckets and 'LOADING the index is being resized'
  end
  keysOf[#keysOf + 1] = { items, counts, index, sources, obstacle, tonumber(buckets) }
end

-- The last id from the clock; nil before the first new item.
local clockMs, clockSeq

local function setClock(id)
  clockMs, clockSeq = numbersOf(id)
end

-- One clock for all logs: ids are in the order of the saves, also in a batch, and if the clock of a new master is behind.
local function nextId()
  if not clockMs then
    setClock(redis.call('HGET', clock, 'clock') or '0-0')
    local nowMs = serverMs()
    if nowMs > clockMs then clockMs, clockSeq = nowMs, -1 end
  end
  clockSeq = clockSeq + 1
  return string.format('%d-%d', clockMs, clockSeq)
end

-- All later saves have a later id.
local function lastId()
  if clock == '' then return string.format('%.0f-999999999999999', serverMs() - 1) end
  return clockMs and string.format('%d-%d', clockMs, clockSeq) or redis.call('HGET', clock, 'clock') or '0-0'
end

local function append(items, ...)
  if clock == '' then return redis.call('XADD', items, '*', ...) end
  local id = redis.pcall('XADD', items, nextId(), ...)
  if type(id) == 'string' then return id end
  -- The log is ahead of the clock, as in data that began without one. An error would leave half a batch.
  id = redis.call('XADD', items, '*', ...)
  setClock(id)
  return id
end

local function nextRequester()
  local token, source, record
  token, source, record, at = struct.unpack(REQUESTER, batch, at)
  return token, source, record
end

-- The result for an item whose requesters are not checked.
local function undecided(requesters, kind, detail)
  for _ = 1, requesters do nextRequester() end
  return { kind, detail }
end

-- Whether the key was used for another item. Records a new key, or returns nil if Redis is full.
local function isReused(record, digest)
  local usedFor = redis.call('GET', record)
  if usedFor then return usedFor ~= digest end
  if isFull then return nil end
  redis.call('SET', record, digest, 'EX', keyTtlSeconds)
  return false
end

-- The bytes that a content has for a reader, see compression.ts.
local function sizeOf(content) return content:byte(1) == 255 and struct.unpack('>I4', content, 2) or #content end

-- Whether the entry of this item may have left the log: it has expired, or is stored elsewhere.
local function hasLeft(id, counts)
  for _, newest in ipairs(redis.call('HMGET', counts, 'expired', 'trimmed')) do
    if newest and tonumber(id:match('%d+')) <= tonumber(newest:match('%d+')) then return true end
  end
end

-- The id of the item with this digest, if it was erased after the late webhook had arrived. The token proves that without clocks.
local function erasedSince(late, digest)
  local receivedMs, start = late:match('(%d+) (%S+)')
  local hex = digest:gsub('.', function(byte) return string.format('%02x', byte:byte()) end)
  local erasedMs, id, token, source = (redis.call('GET', start .. hex) or ''):match('(%d+) (%S+) (%S*) (%S*)')
  local requesterToken, requesterSource = struct.unpack(REQUESTER, batch, at)
  if not id or source ~= '' and source ~= requesterSource then return nil end
  if token == requesterToken or tonumber(erasedMs) >= tonumber(receivedMs) then return id end
end

-- The list, which may be false, with a further value.
local function with(list, value)
  list = list or {}
  list[#list + 1] = value
  return list
end

-- New items for each hash of counts, so that each is written once.
local saved = {}
-- The counts of a partition that is here.
local written
-- The counts of the partitions that have got a version.
local versioned = {}

local function decideNext(content, request)
  local partition, bucket, digest, other, lock, lockValue, kind, details, late, requesters, version
  partition, bucket, digest, other, lock, lockValue, kind, details, late, requesters, version, at = struct.unpack(ITEM, batch, at)
  if version == 1 then version, at = readVersion(batch, at) else version = nil end
  local items, counts, indexStart, sources, obstacle, buckets = unpack(keysOf[partition + 1])
  if obstacle then return undecided(requesters, 'moved', obstacle) end
  local index = not version and indexStart .. bucket
  written = counts
  -- The fields of an entry are found by their position.
  if request ~= '' and details == '' then details = '{}' end

  other = other ~= '' and readOther(other)
  if late ~= '' then
    local erased = erasedSince(late, version and digest .. version.mark or digest)
      or other and other.isShared and erasedSince(late, other.digest)
    if erased then return undecided(requesters, 'erased', erased) end
  end

  local id, result
  local indexed, recorded = digest, digest
  if version then
    id, result = compareVersion(version, indexStart, buckets, digest, lastId, isFull)
    if result then
      nextRequester()
      return result
    end
    -- As `keyRecordOf` in object-digest.ts.
    recorded = digest:sub(1, OBJECT_BYTES - CONTENT_BYTES) .. version.mark:sub(1, CONTENT_BYTES)
  else
    id = redis.call('HGET', index, digest)
  end
  if other then
    local _, requesterSource = struct.unpack(REQUESTER, batch, at)
    id, indexed = findUnderOther(other, digest, id, requesterSource, index, items, counts, sources)
  end
  local creator, source, original
  if id then
    if returned >= MAX_RETURNED then return undecided(requesters, 'postponed') end
    local entry = redis.call('XRANGE', items, id, id)[1]
    if not entry and hasLeft(id, counts) then entry = { id, EXPIRED } end
    if not entry then return undecided(requesters, 'damaged', id) end
    local fields = entry[2]
    local savedKind
    savedKind, source, creator = fields[4]:match(META)
    if fields == EXPIRED and other then source = expiredSourceOf(id, counts, sources) or '' end
    if savedKind ~= kind or fields[2] ~= content or (fields[6] or '') ~= details or (fields[8] or '') ~= request then
      original = fields
      returned = returned + sizeOf(fields[2]) + #(fields[8] or '')
    end
  elseif isFull then
    return undecided(requesters, 'full')
  elseif redis.call('GET', lock) ~= lockValue then
    return undecided(requesters, 'unlocked')
  end

  local reused, unrecorded = false, false
  for _ = 1, requesters do
    local token, requesterSource, record = nextRequester()
    local usedElsewhere = record ~= '' and isReused(record, recorded)
    if usedElsewhere == nil then
      unrecorded = with(unrecorded, token)
    elseif usedElsewhere then
      reused = with(reused, token)
    else
      -- The first valid requester saves a new item.
      if not creator then creator, source = token, requesterSource end
    end
  end
  if (reused and #reused or 0) == requesters then return { 'key_reused' } end
  if id then
    local found = 'duplicate ' .. id .. ' ' .. source .. ' ' .. creator
    return (original or reused or unrecorded) and { found, original or false, reused, unrecorded } or { found }
  end
  local meta = kind .. ' ' .. source .. ' ' .. creator
  if version then
    index, indexed, result = noteVersion(version, indexStart, buckets, digest, items)
    details, versioned[counts] = details:sub(1, -2) .. ',' .. result, true
  end
  if details == '' then
    id = append(items, 'c', content, 'm', meta)
  elseif request == '' then
    id = append(items, 'c', content, 'm', meta, 'd', details)
  else
    id = append(items, 'c', content, 'm', meta, 'd', details, 'o', request)
  end
  redis.call('HSET', index, indexed, id)
  saved[counts] = (saved[counts] or 0) + 1
  if version then return { 'version', id, version.head.number, version.previous or nil } end
  if not reused then return id end
  return { 'saved ' .. id .. ' ' .. source .. ' ' .. creator, false, reused }
end

local results = {}
for i = 5, #ARGV - 1, 2 do results[#results + 1] = decideNext(ARGV[i], ARGV[i + 1]) end
if clockMs then redis.call('HSET', clock, 'clock', string.format('%d-%d', clockMs, clockSeq)) end
for counts, n in pairs(saved) do redis.call('HINCRBY', counts, 'saved', n) end
for counts in pairs(versioned) do redis.call('HSET', counts, 'versions', 1) end
writeRequests(isFull)
if written and next(saved) == nil then redis.call('HINCRBY', written, 'commits', 1) end
return results
