-- The steps of the archiver. Each takes the keys of a partition and its call. Those that can lose a race return 1 or 0.
--
-- The status of a partition, see partition-state.ts:
--   'current'  the archiver can work
--   'behind'   Redis is older than the archive, or has not finished catching up
--   'unknown'  Redis has never had this archive
--   'foreign'  Redis belongs to another archive

local MAX_ERASED = 10000
local VERSIONS_AT_ONCE = 1000

-- Name, lowest and highest score of each subscription that has confirmed versions.
local function keptVersionsIn(keys)
  local found = {}
  for _, name in ipairs(redis.call('SMEMBERS', keys.subscriptions)) do
    local _, confirmed = versionKeysOf(keys, name)
    local first = scoreAt(confirmed, 0)
    if first then found[#found + 1] = { name, first, scoreAt(confirmed, -1) } end
  end
  return found
end

-- Without its records if the archiver has them.
local function setupIn(keys, knownStamp)
  local stamp = setupStampOf(keys)
  return { stamp, stamp ~= knownStamp and redis.call('HGETALL', keys.setup.entries) or nil }
end

local function describe(keys, call, status)
  local needsSetup = keys.setup and (call.isForJournal or status ~= 'current')
  local expired, trimmed = markOf(keys, 'expired'), markOf(keys, 'trimmed')
  local left = isAfter(expired, trimmed) and expired or trimmed
  local unsealed = redis.call('XRANGE', keys.items, '(' .. markOf(keys, 'sealed'), '+', 'COUNT', 1)[1]
  return {
    redis.call('HMGET', keys.counts, unpack(call.fields)),
    redis.call('HGETALL', keys.meta),
    tailOf(keys),
    redis.call('XLEN', keys.items),
    unsealed and unsealed[1] or false,
    redis.call('ZRANGEBYLEX', keys.catalog, '[' .. sortable(left) .. '~', '+', 'LIMIT', 0, 1)[1] or false,
    redis.call('SCARD', keys.erased) + redis.call('SCARD', keys.sweep),
    call.isForJournal and redis.call('SRANDMEMBER', keys.erased, MAX_ERASED) or {},
    call.isForJournal and subscriptionsIn(keys, call) or {},
    needsSetup and setupIn(keys, call.knownStamp) or false,
    keys.setup and call.isForJournal and keptVersionsIn(keys) or {},
    call.isForJournal and redis.call('SRANDMEMBER', keys.digests, MAX_ERASED) or {},
    serverMs(),
    { lateUploadsIn(keys) },
  }
end

local function catalogEndsAt(keys, id)
  local newest = redis.call('ZRANGE', keys.catalog, -1, -1)[1] or sortable(NO_ID)
  return newest:find(sortable(id), 1, true) == 1
end

-- Without its catalog, a sweep would take all segments of the partition for unused.
local function hasCatalog(keys) return catalogEndsAt(keys, markOf(keys, 'sealed')) end

-- `call.round` and `call.currentMs` are the last ones that the archive knows. `call.archive` is empty to look only.
local function statusOf(keys, call)
  local archive = redis.call('HGET', keys.counts, 'archive')
  if archive and archive ~= call.archive then return 'foreign' end
  if not archive and (call.round > 0 or call.archive == '' or redis.call('EXISTS', keys.meta) == 0) then return 'unknown' end
  local isOlder = countOf(keys, 'round') < call.round or countOf(keys, 'currentMs') < call.currentMs
  if isOlder or isCatchingUp(keys) or not hasCatalog(keys) then return 'behind' end
  if not archive then redis.call('HSET', keys.counts, 'archive', call.archive, 'noted', countOf(keys, 'deleted')) end
  redis.call('HINCRBY', keys.counts, 'round', 1)
  if call.beginsCheckpoint then redis.call('HINCRBY', keys.counts, 'checkpoints', 1) end
  noteCurrent(keys, 0)
  return 'current'
end

-- It needs no state, because it matters most when there is none. An empty Redis stays empty.
local function report(keys, call)
  if redis.call('EXISTS', keys.meta) == 0 or #call.texts == 0 then return redis.call('HDEL', keys.counts, 'problems') end
  return redis.call('HSET', keys.counts, 'problems', cjson.encode({ atMs = serverMs(), texts = call.texts }))
end

function steps.journaled(keys, call)
  advance(keys, 'journaled', call.last)
  if call.removes then redis.call('HINCRBY', keys.counts, 'removals', 1) end
  return 1
end

-- It only reads. As a step, it returns nothing that a failover can take back.
function steps.versionsAfter(keys, call)
  local stored, confirmed = versionKeysOf(keys, call.name)
  local after, found = '(' .. call.after, {}
  -- Stored objects can have the same score, so a page must end between two scores.
  local last = redis.call('ZRANGE', confirmed, after, '+inf', 'BYSCORE', 'LIMIT', VERSIONS_AT_ONCE - 1, 1, 'WITHSCORES')[2]
  local scored = redis.call('ZRANGE', confirmed, after, last or '+inf', 'BYSCORE', 'WITHSCORES')
  for i = 1, #scored, 2 do
    found[#found + 1] = { scored[i], scored[i + 1], redis.call('HMGET', stored, scored[i])[1] or '' }
  end
  return found
end

function steps.addToMeta(keys, call)
  for name, value in pairs(call.meta) do redis.call('HSET', keys.meta, name, value) end
  return 1
end

local function noteRelief(keys) setCount(keys, 'relieved', serverMs()) end

local function dropLease(keys) redis.call('HDEL', keys.counts, 'claimedBy', 'claimedMs') end

-- Takes or renews the lease on the segment that begins at `call.after`. A clock that was ahead must not make one last.
function steps.claim(keys, call)
  if markOf(keys, 'sealed') ~= call.after then return 0 end
  local isLeased = math.abs(serverMs() - countOf(keys, 'claimedMs')) < call.forMs
  if isLeased and not call.isForced and redis.call('HGET', keys.counts, 'claimedBy') ~= call.owner then return 0 end
  redis.call('HSET', keys.counts, 'claimedBy', call.owner)
  setCount(keys, 'claimedMs', serverMs())
  if call.freesMemory then noteRelief(keys) end
  return 1
end

function steps.release(keys, call)
  if redis.call('HGET', keys.counts, 'claimedBy') == call.owner then dropLease(keys) end
  return 1
end

-- Of two segments that begin at the same id, only one gets into the catalog, whoever has the lease.
function steps.seal(keys, call)
  if markOf(keys, 'sealed') ~= call.after then return 0 end
  redis.call('ZADD', keys.catalog, 0, call.member)
  redis.call('HSET', keys.counts, 'sealed', call.last)
  setCount(keys, 'sealedItems', call.sealedItems)
  dropLease(keys)
  noteRelief(keys)
  return 1
end

function steps.replace(keys, call)
  if redis.call('ZREM', keys.catalog, call.old) == 0 then return 0 end
  redis.call('ZADD', keys.catalog, 0, call.member)
  return 1
end

function steps.allowTrims(keys)
  raiseVersion(keys, DATA_VERSION)
  redis.call('HSETNX', keys.counts, 'raised', string.format('%.0f', serverMs()))
  noteRelief(keys)
  return 1
end

-- Only a segment that the catalog of this very master has. Its size limits how long this takes.
function steps.trim(keys, call)
  if countOf(keys, 'raised') == 0 or not redis.call('ZSCORE', keys.catalog, call.member) then return 0 end
  -- Entries can remain for a moment after they have expired. They do not count as archived.
  removeUpTo(keys, markOf(keys, 'expired'))
  redis.call('HINCRBY', keys.counts, 'archived', removeUpTo(keys, call.last))
  advance(keys, 'trimmed', call.last)
  noteRelief(keys)
  return 1
end

steps.restoreSetup = writeSetup

function steps.listed(keys, call)
  for _, id in ipairs(call.ids) do redis.call('SMOVE', keys.erased, keys.sweep, id) end
  redis.call('HSET', keys.counts, 'lastList', call.name)
  return 1
end

function steps.listedDigests(keys, call)
  for _, member in ipairs(call.members) do redis.call('SREM', keys.digests, member) end
  return 1
end

-- It only reads, like `versionsAfter`.
function steps.areErasedHeads(keys, call)
  local flags = {}
  for i, one in ipairs(call.heads) do flags[i] = isErasedHead(keys.index, bytesOf(one[1]), one[2]) and 1 or 0 end
  return flags
end

function steps.swept(keys, call)
  for _, id in ipairs(call.ids) do redis.call('SREM', keys.sweep, id) end
  advance(keys, 'cleared', call.cleared)
  if call.redacted then setCount(keys, 'redactedSwept', call.redacted) end
  dropUploads(keys, call.uploads or {})
  if call.sweptMs == 0 or (call.sweptMs and #lateUploadsIn(keys) == 0) then setCount(keys, 'sweptMs', call.sweptMs) end
  return 1
end

-- Removes trimmed items whose content is lost, as erase-items.lua would. Each is bucket, digest and id.
function steps.lose(keys, call)
  local ids, isMoving = {}, redis.call('HGET', keys.counts, 'moving')
  for _, item in ipairs(call.items) do
    local index, digest, id = keys.index .. item[1], bytesOf(item[2]), item[3]
    if redis.call('HGET', index, digest) == id and isAfter(id, markOf(keys, 'expired')) then
      redis.call('HDEL', index, digest)
      afterErasing(keys.index, digest, id, keys.digests)
      redis.call('SADD', keys.erased, id)
      if isMoving then redis.call('HSET', keys.counts, 'erased ' .. id, digest) end
      ids[#ids + 1] = id
    end
  end
  for name, sign in pairs({ deleted = 1, noted = 1, archived = -1 }) do
    setCount(keys, name, countOf(keys, name) + sign * #ids)
  end
  for _, name in ipairs(redis.call('SMEMBERS', keys.subscriptions)) do countMissed(keys, name, ids) end
  return 1
end

function steps.note(keys, call)
  for _, id in ipairs(call.ids) do redis.call('SADD', keys.erased, id) end
  return 1
end

-- See migrations/3-archive.ts. `unnoted` is how many erasures it has looked for, so that two archivers count them once.
function steps.migrated(keys, call)
  if countOf(keys, 'deleted') - countOf(keys, 'noted') == call.unnoted then setCount(keys, 'noted', countOf(keys, 'deleted')) end
  redis.call('HSET', keys.counts, 'archiveMigrated', call.progress)
  return 1
end
