-- The steps that read and restore subscriptions. features/delivery/redis/parts.lua describes their keys.

-- Streams have only the history of attempts, and are left out.
local BY_TYPE = {
  hash = {
    size = 'HLEN',
    read = function(key) return redis.call('HGETALL', key) end,
    write = function(key, values)
      for i = 1, #values, 2 do redis.call('HSET', key, values[i], values[i + 1]) end
    end,
  },
  zset = {
    size = 'ZCARD',
    read = function(key) return redis.call('ZRANGE', key, 0, -1, 'WITHSCORES') end,
    write = function(key, values)
      for i = 1, #values, 2 do redis.call('ZADD', key, values[i + 1], values[i]) end
    end,
  },
}

local function subscriptionKey(keys, name, kind) return keys.subscriptions .. name .. keys.subscriptionEndings[kind] end

-- See `GlanceReply` in partition-state.ts. With more than `most` entries, only the state has its values.
local function glanceAt(keys, name, most)
  local found, entries = {}, 0
  for kind in pairs(keys.subscriptionEndings) do
    local key = subscriptionKey(keys, name, kind)
    local keyType = redis.call('TYPE', key).ok
    if BY_TYPE[keyType] then
      local size = kind ~= 'state' and redis.call(BY_TYPE[keyType].size, key) or 0
      found[#found + 1], entries = { kind, keyType, size }, entries + size
    end
  end
  for _, one in ipairs(found) do
    if entries <= most or one[1] == 'state' then one[4] = BY_TYPE[one[2]].read(subscriptionKey(keys, name, one[1])) end
  end
  return { name, found }
end

-- Only their names if they are too many for one step.
local function subscriptionsIn(keys, call)
  local found = redis.call('SMEMBERS', keys.subscriptions)
  for i, name in ipairs(found) do
    found[i] = #found <= call.namesPerStep and glanceAt(keys, name, call.wholeEntries) or { name }
  end
  return found
end

-- It only reads. As a step, it returns nothing that a failover can take back.
function steps.subscriptions(keys, call)
  local found = {}
  for _, name in ipairs(call.names) do
    if redis.call('TYPE', subscriptionKey(keys, name, 'state')).ok ~= 'none' then
      found[#found + 1] = glanceAt(keys, name, call.wholeEntries)
    end
  end
  return found
end

-- Counts the lost items that a subscription has not finished. Those that it has read stay, and end without a count when their
-- turn comes.
local function countMissed(keys, name, ids)
  local function keyOf(kind) return subscriptionKey(keys, name, kind) end
  local function isUnfinished(id)
    local sortableId = sortable(id)
    -- This ZADD changes nothing. The archiver's user may not use ZSCORE here.
    return redis.call('HMGET', keyOf('keys'), id)[1] or redis.call('ZADD', keyOf('open'), 'XX', 'INCR', 0, id)
      or redis.call('ZRANGE', keyOf('parked'), '[' .. sortableId .. ' ', '(' .. sortableId .. '!', 'BYLEX', 'LIMIT', 0, 1)[1]
  end
  local pos, passed, missed = unpack(redis.call('HMGET', keyOf('state'), 'pos', 'passed', 'missed'))
  if not pos then return end
  passed, missed = tonumber(passed or 0), tonumber(missed or 0)
  for _, id in ipairs(ids) do
    if isAfter(id, pos) then passed = passed + 1 end
    if isAfter(id, pos) or isUnfinished(id) then missed = missed + 1 end
  end
  redis.call('HSET', keyOf('state'), 'passed', string.format('%.0f', passed), 'missed', string.format('%.0f', missed))
end

local function stampOf(keys, name) return redis.call('HGET', keys.counts, 'restoring ' .. name) or '' end

-- Replaces all keys. With `call.stamp`, further steps follow. Two catch-ups with the same stamp write the same entries, so the
-- second must not remove those of the first. One with another stamp takes over.
function catchUp.subscription(keys, call)
  if call.stamp ~= '' and stampOf(keys, call.name) == call.stamp then return 1 end
  redis.call('HDEL', keys.counts, 'restoring ' .. call.name)
  if call.stamp ~= '' then redis.call('HSET', keys.counts, 'restoring ' .. call.name, call.stamp) end
  redis.call('SADD', keys.subscriptions, call.name)
  for kind in pairs(keys.subscriptionEndings) do
    local key, saved = subscriptionKey(keys, call.name, kind), call.saved[kind]
    redis.call('DEL', key)
    if saved then BY_TYPE[saved.type].write(key, saved.values) end
  end
  return 1
end

-- Adds entries to a key, or replaces the state.
function catchUp.subscriptionKey(keys, call)
  if stampOf(keys, call.name) ~= call.stamp then return REFUSED end
  local key = subscriptionKey(keys, call.name, call.kind)
  if call.kind == 'state' then redis.call('DEL', key) end
  BY_TYPE[call.type].write(key, call.values)
  return 1
end

-- Returns false if another catch-up has taken over one of these subscriptions, which may then lack entries.
local function endRestoring(keys, stamps)
  for name, stamp in pairs(stamps) do
    if stampOf(keys, name) ~= stamp then return false end
  end
  for name in pairs(stamps) do redis.call('HDEL', keys.counts, 'restoring ' .. name) end
  return true
end
