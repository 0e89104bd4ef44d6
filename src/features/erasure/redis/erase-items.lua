#!lua flags=allow-oom,allow-cross-slot-keys
-- Erases some items of one master. Log entry and index entry of each go in one step, so that its content can be saved again.
--
-- It always writes, if only a count, because without a write, WAIT confirms nothing. It also runs when Redis is full, because
-- it frees memory. Without allow-oom, Redis would reject the count after the item is erased.
--
-- The keys are arguments, because KEYS must be in one slot of a Redis Cluster.
--
-- ARGV:
--   1 partitions  JSON: a list of partitions, see below
--   2 digests     binary, each after its length in one byte: the possible digests of all items, in their order
--   3 noteTtlMs
--   4 due         empty, unless its source's `forgetAfter` erases the item. Then JSON: the names of the subscriptions that
--                 would take the item if they read it
--
-- A partition has:
--   log            stream
--   index          the beginning of the keys of the index; the bucket follows. Hash: digest -> stream id
--   counts         hash    deleted, absent, disagreed, and erasedMs (see markIfAhead). While the partition is copied, `moving`
--                          is set. Each erasure then adds `erased ID` with the digest, so that the copy loses the item, too
--   lock           string  of the partition, see keys.ts
--   erased         set     ids that the archiver removes from its files
--   unlisted       set     the notes that the archiver has yet to list
--   newRecords     list    see keys.ts
--   history        the beginning of the keys of the history, see notes.lua
--   subscriptions  the beginning of their keys
--   notes          the beginning of the keys of notes. A note is a string with TTL that keeps a copy of an erased webhook
--                  that is saved late from bringing it back, see save-items.lua
--   items          for each a list: id, bucket, how many possible digests it has, and for a webhook the text of its note:
--                  the time of the erasure, the id, and the token and source of the item where they are known
--
-- Returns these words with spaces between them, one for each item:
--   'erased'    the item is erased
--   'absent'    there is no such item
--   'disagree'  the log has the item, but the index has another one or none for its digests; it was not erased

local partitions, digests, noteTtlMs, due = ARGV[1], ARGV[2], ARGV[3], ARGV[4]

-- See features/archive/redis/store/common.lua for the fields of the archive.
local function open(part)
  part.archive, part.expired, part.forgotten, part.moving =
    unpack(redis.call('HMGET', part.counts, 'archive', 'expired', 'forgotten', 'moving'))
  part.historyKeys = {}
  part.pools, part.historyErasedMs = unpack(redis.call('HMGET', part.history .. 'state', 'pools', 'erasedMs'))
  for pool, generations in pairs(cjson.decode(part.pools or '{}')) do
    for _, generation in ipairs(generations) do table.insert(part.historyKeys, part.history .. pool .. '.' .. generation.slot) end
  end
  -- `close` writes these, once for all items.
  part.added, part.erasedIds = {}, {}
end

local function count(part, field, by) part.added[field] = (part.added[field] or 0) + by end

local function countForArchiver(part, id, wasInLog)
  if part.forgotten and not isAfter(id, part.forgotten) then count(part, 'forgottenItems', -1) end
  if not wasInLog and isAfter(id, part.expired) then count(part, 'archived', -1) end
  count(part, 'noted', 1)
end

local function leaveNote(part, digest, text)
  -- A copy of a version does not know its number.
  if isVersion(digest) then
    local object, _, mark = versionIn(digest)
    digest = object .. mark
  end
  local hex = ('%02x'):rep(#digest):format(digest:byte(1, -1))
  redis.call('SET', part.notes .. hex, text, 'PX', noteTtlMs)
  if part.archive then redis.call('SADD', part.unlisted, hex .. ' ' .. text) end
  if part.moving then redis.call('RPUSHX', part.newRecords, part.notes .. hex) end
end

-- Here, so that neither a delivery nor a crash can come between erasure and count. features/delivery/redis/parts.lua
-- describes the keys.
local function countMissed(part, id, wantedBy)
  local isWanted, sortableId = {}, sortable(id)
  for _, name in ipairs(wantedBy) do isWanted[name] = true end
  for _, name in ipairs(redis.call('SMEMBERS', part.subscriptions)) do
    local start = part.subscriptions .. name .. ':'
    local pos, isMissed = redis.call('HGET', start .. 'state', 'pos'), false
    if pos and not isAfter(id, pos) then
      isMissed = redis.call('HGET', start .. 'keys', id) or redis.call('ZSCORE', start .. 'open', id)
        or redis.call('ZRANGEBYLEX', start .. 'parked', '[' .. sortableId .. ' ', '(' .. sortableId .. '!')[1]
    elseif pos and isAfter(id, part.expired) then
      redis.call('HINCRBY', start .. 'state', 'passed', 1)
      isMissed = isWanted[name] and not redis.call('ZSCORE', start .. 'endings', sortableId .. ' withdrawn')
    end
    if isMissed then
      for _, field in ipairs({ 'missed', 'missedWanted' }) do redis.call('HINCRBY', start .. 'state', field, 1) end
    end
  end
end

-- Which of the possible digests the index has with this id.
local function digestOf(index, id, possible)
  for _, digest in ipairs(possible) do
    if redis.call('HGET', index, digest) == id then return digest end
  end
end

local function eraseItem(part, id, index, possibleDigests, noteText)
  local digest = digestOf(index, id, possibleDigests)
  if not digest then
    if #redis.call('XRANGE', part.log, id, id) == 0 then
      count(part, 'absent', 1)
      return 'absent'
    end
    count(part, 'disagreed', 1)
    return 'disagree'
  end
  redis.call('HDEL', index, digest)
  afterErasing(part.index, digest, id, part.archive and part.unlisted)
  local wasInLog = redis.call('XDEL', part.log, id) == 1
  if part.archive then countForArchiver(part, id, wasInLog) end
  if noteText then leaveNote(part, digest, noteText) end
  if part.moving then redis.call('HSET', part.counts, 'erased ' .. id, digest) end
  count(part, 'deleted', 1)
  table.insert(part.erasedIds, id)
  if due ~= '' then countMissed(part, id, cjson.decode(due)) end
  return 'erased'
end

-- Before its first note, notes.lua assumes that all erased items are older than now. After a failover, an id can be newer.
local function markIfAhead(part, ms)
  local knownMs = math.max(serverMs(), tonumber(redis.call('HGET', part.counts, 'erasedMs') or 0))
  if tonumber(ms) > knownMs then redis.call('HSET', part.counts, 'erasedMs', ms) end
end

-- The history can quote the contents. The items of a partition come in the order of their ids.
local function eraseHistory(part, ids)
  local state, newestMs = part.history .. 'state', ids[#ids]:match('%d+')
  if not part.pools then return markIfAhead(part, newestMs) end
  for _, key in ipairs(part.historyKeys) do redis.call('HDEL', key, unpack(ids)) end
  if tonumber(newestMs) > tonumber(part.historyErasedMs) then redis.call('HSET', state, 'erasedMs', newestMs) end
  redis.call('HINCRBY', state, 'deleted', #ids)
end

local function close(part)
  for field, by in pairs(part.added) do redis.call('HINCRBY', part.counts, field, by) end
  if #part.erasedIds == 0 then return end
  if part.archive then redis.call('SADD', part.erased, unpack(part.erasedIds)) end
  eraseHistory(part, part.erasedIds)
end

local parts = cjson.decode(partitions)
-- Before the first write. This also fails for a partition that is on another master.
for _, part in ipairs(parts) do
  if redis.call('EXISTS', part.lock) == 1 then return redis.error_reply('TRYAGAIN the partition is being moved') end
end

local outcomes, at = {}, 1
for _, part in ipairs(parts) do
  open(part)
  for _, item in ipairs(part.items) do
    local id, bucket, digestCount, noteText = unpack(item)
    local possibleDigests = {}
    for i = 1, digestCount do possibleDigests[i], at = struct.unpack('Bc0', digests, at) end
    table.insert(outcomes, eraseItem(part, id, part.index .. bucket, possibleDigests, noteText))
  end
  close(part)
end
return table.concat(outcomes, ' ')
