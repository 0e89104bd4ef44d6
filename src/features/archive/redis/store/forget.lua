-- The steps of FORGET_AFTER, also those of a catch-up. features/erasure/redis/forget-items.lua describes the marks.
--
-- A rebuild gets the right counts because this always holds: saved = deleted + forgottenItems + the entries of the index after
-- `forgotten`.

function steps.allowForgetting(keys)
  raiseVersion(keys, FORGETTING_VERSION)
  return 1
end

-- The index had `call.items` entries in the range, when the partition had `call.deleted` erasures.
function steps.forget(keys, call)
  if markOf(keys, 'forgotten') ~= call.after then return 0 end
  if isAfter(call.last, markOf(keys, 'forgettable')) or countOf(keys, 'deleted') ~= call.deleted then return 0 end
  redis.call('HSET', keys.counts, 'forgotten', call.last)
  redis.call('HINCRBY', keys.counts, 'forgottenItems', call.items)
  return 1
end

-- Puts one empty segment in the place of the first ones.
function steps.stub(keys, call)
  for _, member in ipairs(call.old) do
    if not redis.call('ZSCORE', keys.catalog, member) then return 0 end
  end
  for _, member in ipairs(call.old) do redis.call('ZREM', keys.catalog, member) end
  redis.call('ZADD', keys.catalog, 0, call.member)
  return 1
end

function steps.unfiled(keys, call)
  advance(keys, 'unfiled', call.last)
  return 1
end

function catchUp.expire(keys, call)
  advance(keys, 'expired', call.last)
  return removeUpTo(keys, call.last)
end

-- Removes items that were forgotten after a backup; `restoreForgotten` counts them again. Also removes lost items that an
-- unfinished catch-up had added. Each item is bucket, digest and id.
function catchUp.unindex(keys, call)
  local forgotten, uncounted = markOf(keys, 'forgotten'), 0
  for _, item in ipairs(call.items) do
    local index, digest, id = keys.index .. item[1], bytesOf(item[2]), item[3]
    if redis.call('HGET', index, digest) == id then
      redis.call('HDEL', index, digest)
      afterUnindexing(keys.index, digest, id)
      if isAfter(id, forgotten) then uncounted = uncounted + 1 end
    end
  end
  setCount(keys, 'saved', countOf(keys, 'saved') - uncounted)
  return 1
end

-- A part of the last step of a catch-up. Files can still have some of these items, so the next sweep looks again.
local function restoreForgotten(keys, forgotten)
  setCount(keys, 'saved', countOf(keys, 'saved') + forgotten.items - countOf(keys, 'forgottenItems'))
  setCount(keys, 'forgottenItems', forgotten.items)
  advance(keys, 'forgettable', forgotten.last)
  redis.call('HSET', keys.counts, 'forgotten', forgotten.last, 'unindexed', forgotten.last)
  redis.call('HDEL', keys.counts, 'unfiled', 'walk')
end
