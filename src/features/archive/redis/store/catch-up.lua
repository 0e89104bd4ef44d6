-- The steps that bring an empty or older Redis up to date. They add items only to the index, and leave their contents in the
-- archive. All can be repeated, and `finish` comes last.

local function isPlanned(keys, call) return redis.call('HGET', keys.counts, 'plan') == call.plan end

-- Replaces the segments that end after `call.after`, up to `call.last` if it is given. In one step, because each archiver that
-- catches up writes its own file for a range, and only one may count. A long catalog takes several steps. The first returns a
-- ticket, which the others must pass. It is void once another catch-up begins its catalog: a mix of two plans can have a hole.
function catchUp.catalog(keys, call)
  -- Since this plan was made, a catch-up with another one has added items, which these segments may lack.
  if not isPlanned(keys, call) and countOf(keys, 'additions') ~= call.additions then return REFUSED end
  -- An archiver of release 1.3.1 has added later items. It changes neither `plan` nor `additions`.
  if isAfter(markOf(keys, 'trimmed'), call.planEnd) then return REFUSED end
  if call.ticket and call.ticket ~= countOf(keys, 'cataloguing') then return REFUSED end
  local ticket = call.ticket or countOf(keys, 'catchingUp')
  if call.last then setCount(keys, 'cataloguing', ticket) else redis.call('HDEL', keys.counts, 'cataloguing') end
  redis.call('HSET', keys.counts, 'plan', call.plan)
  if call.wasOlder then setCount(keys, 'olderUntil', call.round) end
  local first, last = '[' .. sortable(call.after) .. '~', call.last and '(' .. sortable(call.last) .. '~' or '+'
  for _, member in ipairs(redis.call('ZRANGEBYLEX', keys.catalog, first, last)) do redis.call('ZREM', keys.catalog, member) end
  for _, member in ipairs(call.members) do redis.call('ZADD', keys.catalog, 0, member) end
  return ticket
end

-- Each item is bucket, digest and id.
function catchUp.erase(keys, call)
  for _, item in ipairs(call.items) do
    local index, digest, id = keys.index .. item[1], bytesOf(item[2]), item[3]
    if redis.call('HGET', index, digest) == id then
      redis.call('HDEL', index, digest)
      afterUnindexing(keys.index, digest, id)
      redis.call('XDEL', keys.items, id)
      redis.call('HINCRBY', keys.counts, 'deleted', 1)
      setCount(keys, 'erasedAgainMs', serverMs())
    end
    redis.call('SADD', keys.sweep, id)
  end
  return 1
end

-- Each is digest, note and the time when it expires.
function catchUp.erasedNotes(keys, call)
  for _, one in ipairs(call.notes) do redis.call('SET', keys.erasedNotes .. one[1], one[2], 'PXAT', one[3]) end
  return 1
end

-- Each is the start of the digest of an erased version, and its id.
function catchUp.erasedHeads(keys, call)
  for _, one in ipairs(call.heads) do restoreErasedHead(keys.index, call.buckets, bytesOf(one[1]), one[2]) end
  return 1
end

-- Instances can still be running during a catch-up, and erase an item after it has read the lists of erased ids.
local function withoutErased(keys, items)
  for _, set in ipairs({ keys.erased, keys.sweep }) do
    if redis.call('SCARD', set) > 0 then
      local kept = {}
      for _, item in ipairs(items) do
        -- The archiver may not use SISMEMBER. A move within one set gives the same reply.
        if redis.call('SMOVE', set, set, item[3]) == 0 then kept[#kept + 1] = item end
      end
      items = kept
    end
  end
  return items
end

-- The items are those of the segment that ends at `call.last`. If Redis lacks one, the whole segment counts as trimmed,
-- because a log cannot get an entry before its last one. Returns how many were added.
function catchUp.index(keys, call)
  -- Another catch-up has written a catalog whose segments may lack these items.
  if not isPlanned(keys, call) then return REFUSED end
  -- An archiver of release 1.3.1 has written a shorter catalog. It does not change `plan`.
  if not redis.call('ZRANGEBYLEX', keys.catalog, '[' .. sortable(call.last), '+', 'LIMIT', 0, 1)[1] then return REFUSED end
  local added, hasReplaced = 0, false
  for _, item in ipairs(withoutErased(keys, call.items)) do
    local index, digest, id = keys.index .. item[1], bytesOf(item[2]), item[3]
    if redis.call('HSETNX', index, digest, id) == 1 then
      added = added + 1
      if afterIndexing(keys.index, call.buckets, digest, id) then setCount(keys, 'versions', 1) end
    else
      -- It was saved again after Redis had lost it, or after an erasure that no list has yet. Only the later one exists.
      local known = redis.call('HGET', index, digest)
      if isAfter(id, known) then
        -- The archiver may not use HSET on the index.
        redis.call('HDEL', index, digest)
        afterUnindexing(keys.index, digest, known)
        redis.call('HSETNX', index, digest, id)
        afterIndexing(keys.index, call.buckets, digest, id)
        redis.call('SADD', keys.erased, known)
        hasReplaced = true
      elseif known ~= id then
        redis.call('SADD', keys.erased, id)
      end
    end
  end
  if added == 0 and not hasReplaced then return 0 end
  redis.call('HINCRBY', keys.counts, 'saved', added)
  redis.call('HINCRBY', keys.counts, 'additions', 1)
  if redis.call('EXISTS', keys.meta) == 1 then raiseVersion(keys, DATA_VERSION) end
  advance(keys, 'trimmed', call.last)
  removeUpTo(keys, call.last)
  return added
end

-- Removes the versions of a backup if some were forgotten since. Not always, because another archiver may be restoring them.
function catchUp.forgetVersions(keys, call)
  local stored, confirmed = versionKeysOf(keys, call.name)
  local first = scoreAt(confirmed, 0)
  if first and tonumber(first) < (tonumber(call.first) or math.huge) then redis.call('DEL', stored, confirmed) end
  return 1
end

-- Each is object, score and what is stored. Of two for one object, the later confirmation stays.
function catchUp.versions(keys, call)
  local stored, confirmed = versionKeysOf(keys, call.name)
  for _, one in ipairs(call.versions) do
    if redis.call('ZADD', confirmed, 'GT', 'CH', one[2], one[1]) == 1 then redis.call('HSET', stored, one[1], one[3]) end
  end
  return 1
end

catchUp.setup = writeSetup

local function finishCounts(keys, counts)
  -- These were saved and erased after the backup.
  local unseen = math.max(0, counts.deleted - countOf(keys, 'deleted'))
  for _, name in ipairs({ 'saved', 'deleted' }) do redis.call('HINCRBY', keys.counts, name, unseen) end
  for _, name in ipairs({ 'duplicates', 'replayed' }) do setCount(keys, name, math.max(countOf(keys, name), counts[name])) end
  local saved, deleted, stored = countOf(keys, 'saved'), countOf(keys, 'deleted'), redis.call('XLEN', keys.items)
  local hasArchived = isAfter(markOf(keys, 'trimmed'), markOf(keys, 'expired'))
  setCount(keys, 'archived', hasArchived and math.max(0, saved - deleted - stored - counts.expired) or 0)
  setCount(keys, 'sealedItems', saved)
end

function catchUp.finish(keys, call)
  -- Another catch-up may have left the subscriptions half restored, and this one has not restored them.
  if countOf(keys, 'olderUntil') > countOf(keys, 'round') and not call.wasOlder then return REFUSED end
  -- Another catch-up can be replacing the catalog, or have written one with other segments.
  local isCatalogWhole = countOf(keys, 'cataloguing') == 0 and isPlanned(keys, call)
  if not isCatalogWhole or not endRestoring(keys, call.stamps) then return REFUSED end
  -- New ids must come after all that the archive has.
  if isAfter(call.last, tailOf(keys)) then
    redis.call('XADD', keys.items, call.last, 'c', '')
    redis.call('XDEL', keys.items, call.last)
  end
  advance(keys, 'clock', call.clock)
  advance(keys, 'expired', call.expired)
  removeUpTo(keys, markOf(keys, 'expired'))
  if call.forgotten then restoreForgotten(keys, call.forgotten) end
  finishCounts(keys, call.counts)
  redis.call('HSET', keys.counts, 'archive', call.archive)
  setCount(keys, 'noted', math.max(0, countOf(keys, 'deleted') - call.unnoted))
  redis.call('HSET', keys.counts, 'sealed', call.last, 'journaled', call.last, 'cleared', NO_ID)
  redis.call('HDEL', keys.counts, 'catchingUp', 'plan', 'additions', 'olderUntil')
  setCount(keys, 'round', call.round)
  noteCurrent(keys, call.currentMs)
  redis.call('HINCRBY', keys.counts, 'catchUps', 1)
  setCount(keys, 'caughtUpMs', serverMs())
  steps.addToMeta(keys, call)
  describeResize(keys)
  if markOf(keys, 'trimmed') ~= NO_ID then steps.allowTrims(keys) end
  return 1
end
