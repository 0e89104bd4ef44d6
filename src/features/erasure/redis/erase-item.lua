#!lua flags=allow-oom
-- Erases one item: log entry and index entry in one step, so that its content can be saved again.
--
-- It always writes, if only a count, because without a write, WAIT confirms nothing. It also runs when Redis is full, because
-- it frees memory. Without allow-oom, Redis would reject the count after the item is erased.
--
-- KEYS:
--   1 items   stream  the log of the partition
--   2 index   hash    digest -> stream id
--   3 counts  hash    deleted, absent, disagreed, and erasedMs (see markIfAhead). While the partition is copied, `moving`
--                     is set. Each erasure then adds `erased ID` with the digest, so that the copy loses the item, too
--   4 lock    string  of the partition, see keys.ts
--
-- ARGV:
--   1 id      the entry to erase
--   2 digest  20 bytes, binary: of its content as the caller read it, or what find-expired.lua found; empty without either
--   3 erased  set     ids that the archiver removes from its files. No KEY, because users.acl does not let a script name it
--   4 history         the beginning of the keys of notes, see notes.lua
--   5 note    string  with TTL: keeps a copy of this webhook that is saved late from bringing it back, see save-items.lua.
--                     Empty if the item is no webhook
--   6 noteText        the time of the erasure, the id, and the token and source of the item where they are known
--   7 noteTtlMs
--   8 newRecords  list  see keys.ts
--   9 digests     set   the notes that the archiver has yet to list
--   10 due    empty, unless its source's `forgetAfter` erases the item. Then JSON: `subscriptions` is the start of their keys,
--             and `wantedBy` names those that would take the item if they read it
--
-- Returns one of:
--   'erased'    the item is erased
--   'absent'    there is no such item
--   'disagree'  the log has the item, but the index has another one or none for this digest; nothing was erased

local items, index, counts, lock = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local id, digest, erased, history = ARGV[1], ARGV[2], ARGV[3], ARGV[4]
local note, noteText, noteTtlMs, newRecords, digests, due = ARGV[5], ARGV[6], ARGV[7], ARGV[8], ARGV[9], ARGV[10]

-- See features/archive/redis/store/common.lua for these fields.
local function tellArchiver(wasInLog)
  local archive, expired, forgotten = unpack(redis.call('HMGET', counts, 'archive', 'expired', 'forgotten'))
  if not archive then return end
  if not isAfter(id, forgotten) then redis.call('HINCRBY', counts, 'forgottenItems', -1) end
  if not wasInLog and isAfter(id, expired) then redis.call('HINCRBY', counts, 'archived', -1) end
  redis.call('SADD', erased, id)
  redis.call('HINCRBY', counts, 'noted', 1)
  if note ~= '' then redis.call('SADD', digests, note:match('%.(%x+)$') .. ' ' .. noteText) end
end

-- Before its first note, notes.lua assumes that all erased items are older than now. After a failover, an id can be newer.
local function markIfAhead()
  local ms = id:match('%d+')
  local knownMs = math.max(serverMs(), tonumber(redis.call('HGET', counts, 'erasedMs') or 0))
  if tonumber(ms) > knownMs then redis.call('HSET', counts, 'erasedMs', ms) end
end

-- Notes can quote the content.
local function eraseNotes()
  local state = history .. 'state'
  local pools, erasedMs = unpack(redis.call('HMGET', state, 'pools', 'erasedMs'))
  if not pools then return markIfAhead() end
  for pool, generations in pairs(cjson.decode(pools)) do
    for _, generation in ipairs(generations) do redis.call('HDEL', history .. pool .. '.' .. generation.slot, id) end
  end
  if tonumber(id:match('%d+')) > tonumber(erasedMs) then redis.call('HSET', state, 'erasedMs', id:match('%d+')) end
  redis.call('HINCRBY', state, 'deleted', 1)
end

-- Here, so that neither a delivery nor a crash can come between erasure and count. features/delivery/redis/parts.lua
-- describes the keys.
local function countMissed(call)
  local isWanted, sortableId = {}, sortable(id)
  for _, name in ipairs(call.wantedBy) do isWanted[name] = true end
  for _, name in ipairs(redis.call('SMEMBERS', call.subscriptions)) do
    local start = call.subscriptions .. name .. ':'
    local pos, isMissed = redis.call('HGET', start .. 'state', 'pos'), false
    if pos and not isAfter(id, pos) then
      isMissed = redis.call('HGET', start .. 'keys', id) or redis.call('ZSCORE', start .. 'open', id)
        or redis.call('ZRANGEBYLEX', start .. 'parked', '[' .. sortableId .. ' ', '(' .. sortableId .. '!')[1]
    elseif pos and isAfter(id, redis.call('HGET', counts, 'expired')) then
      redis.call('HINCRBY', start .. 'state', 'passed', 1)
      isMissed = isWanted[name] and not redis.call('ZSCORE', start .. 'endings', sortableId .. ' withdrawn')
    end
    if isMissed then
      for _, field in ipairs({ 'missed', 'missedWanted' }) do redis.call('HINCRBY', start .. 'state', field, 1) end
    end
  end
end

if redis.call('EXISTS', lock) == 1 then return redis.error_reply('TRYAGAIN the partition is being moved') end
if redis.call('HGET', index, digest) ~= id then
  if #redis.call('XRANGE', items, id, id) == 0 then
    redis.call('HINCRBY', counts, 'absent', 1)
    return 'absent'
  end
  redis.call('HINCRBY', counts, 'disagreed', 1)
  return 'disagree'
end
redis.call('HDEL', index, digest)
tellArchiver(redis.call('XDEL', items, id) == 1)
if note ~= '' then redis.call('SET', note, noteText, 'PX', noteTtlMs) end
if redis.call('HGET', counts, 'moving') then
  redis.call('HSET', counts, 'erased ' .. id, digest)
  if note ~= '' then redis.call('RPUSHX', newRecords, note) end
end
redis.call('HINCRBY', counts, 'deleted', 1)
eraseNotes()
if due ~= '' then countMissed(cjson.decode(due)) end
return 'erased'
