#!lua flags=allow-oom
-- Keeps rejected webhooks until their secret is corrected. It also runs when Redis is full: then it only counts and removes.
--
-- Each webhook is a string that expires by itself. Each source has a sorted set
-- of "ID COST" by position. The hash `sources` has JSON for each source:
--   bytes    the costs of the webhooks in its sorted set
--   last     the last position that was given, as digits
--   goneMs   when the last webhook has left. Its bytes are in the files of Redis until these are rewritten
--   acceptedMs  when one was last accepted
--   notKept  for each reason: count, firstMs and lastMs
--
-- Each source has a reserve that no other can take, and all share the rest. Nothing is removed to make room, so a flood
-- pushes nothing out.
--
-- KEYS:
--   1 lock  string  of partition 0, see keys.ts
--
-- ARGV:
--   1 json  the call, see `Calls` in rejected.ts. It names the keys, see notes.lua. Further arguments are the records to add
--
-- Returns the reply of the call.

local lock = KEYS[1]
local json = ARGV[1]

local call = cjson.decode(json)
local keys = call.keys
local READ_AT_ONCE, READ_BYTES_AT_ONCE = 100, 262144

if redis.call('EXISTS', lock) == 1 then return redis.error_reply('TRYAGAIN the partition is being moved') end

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)

local function digits(number) return string.format('%.0f', number) end
local function indexOf(source) return keys.indexStart .. source end
local function recordOf(member) return keys.recordStart .. member:match('^%S+') end

local function expireAfter(key, ms) redis.call('PEXPIREAT', key, digits(now + ms)) end

local states, changed = {}, {}

local function noteGone(state, position)
  state.goneMs = math.max(state.goneMs or 0, math.min(now, math.floor(tonumber(position) / 1000) + call.maxAgeMs))
end

-- Removes the webhooks between two positions, and returns how many there were.
local function remove(source, first, last)
  local state, count = states[source], 0
  while true do
    local members, records = redis.call('ZRANGEBYSCORE', indexOf(source), first, last, 'LIMIT', 0, 1000), {}
    if #members == 0 then return count end
    for i, member in ipairs(members) do
      records[i], state.bytes = recordOf(member), math.max(0, state.bytes - tonumber(member:match('%d+$')))
    end
    noteGone(state, redis.call('ZSCORE', indexOf(source), members[#members]))
    redis.call('DEL', unpack(records))
    redis.call('ZREM', indexOf(source), unpack(members))
    count, changed[source] = count + #members, true
  end
end

-- The state of a source, without what has expired.
local function stateOf(source)
  if states[source] then return states[source] end
  local state = cjson.decode(redis.call('HGET', keys.sources, source) or '{"bytes":0,"last":"0","notKept":{}}')
  states[source] = state
  remove(source, '-inf', '(' .. digits((now - call.maxAgeMs + 1) * 1000))
  -- The whole sorted set can have expired.
  if state.bytes > 0 and redis.call('ZCARD', indexOf(source)) == 0 then
    state.bytes, changed[source] = 0, true
    noteGone(state, state.last)
  end
  for reason, counted in pairs(state.notKept) do
    if now - counted.lastMs >= call.maxAgeMs then state.notKept[reason], changed[source] = nil, true end
  end
  return state
end

local function countNotKept(source, reason, count, firstMs, lastMs)
  local notKept = stateOf(source).notKept
  local counted = notKept[reason] or { count = 0, firstMs = firstMs, lastMs = lastMs }
  counted.count, counted.lastMs = counted.count + count, math.max(counted.lastMs, lastMs)
  notKept[reason], changed[source] = counted, true
end

local function quotaOf(source)
  local own, all, shared = stateOf(source).bytes, 0, 0
  for _, state in pairs(states) do
    all, shared = all + state.bytes, shared + math.max(0, state.bytes - call.quota.reserveBytes)
  end
  local left = math.max(0, call.quota.reserveBytes - own) + math.max(0, call.quota.sharedBytes - shared)
  return math.max(0, math.min(left, call.quota.allBytes - all))
end

local function keep(webhook, record)
  local source, member = webhook.source, webhook.id .. ' ' .. digits(webhook.costBytes)
  -- A write whose reply was lost comes again. So does a request that nginx repeats, whose cost can differ.
  if redis.call('GET', recordOf(member)) or redis.call('ZSCORE', indexOf(source), member) then return end
  if webhook.costBytes > quotaOf(source) then return countNotKept(source, 'no-room', 1, webhook.atMs, webhook.atMs) end
  local state = stateOf(source)
  local position = math.max(tonumber(state.last) + 1, math.min(now, webhook.atMs) * 1000)
  redis.call('SET', recordOf(member), record, 'PXAT', digits(math.floor(position / 1000) + call.maxAgeMs))
  redis.call('ZADD', indexOf(source), digits(position), member)
  state.bytes, state.last, changed[source] = state.bytes + webhook.costBytes, digits(position), true
end

local calls = {}

function calls.add()
  for _, one in ipairs(call.notKept) do countNotKept(one.source, one.reason, one.count, one.firstMs, one.lastMs) end
  if #call.webhooks == 0 then return {} end
  for _, source in ipairs(redis.call('HKEYS', keys.sources)) do stateOf(source) end
  for i, webhook in ipairs(call.webhooks) do keep(webhook, ARGV[i + 1]) end
  local quotas = {}
  for i, source in ipairs(call.sources) do
    quotas[i] = quotaOf(source)
    expireAfter(indexOf(source), call.maxAgeMs)
  end
  return quotas
end

function calls.read()
  local notKept, index = stateOf(call.source).notKept, indexOf(call.source)
  local function positionAt(rank) return redis.call('ZRANGE', index, rank, rank, 'WITHSCORES')[2] or false end
  local found = redis.call('ZRANGEBYSCORE', index, '(' .. call.after, '+inf', 'WITHSCORES', 'LIMIT', 0, READ_AT_ONCE)
  local webhooks, bytes = {}, 0
  for i = 1, #found, 2 do
    if bytes >= READ_BYTES_AT_ONCE then break end
    webhooks[#webhooks + 1] = { found[i + 1], redis.call('GET', recordOf(found[i])) }
    bytes = bytes + tonumber(found[i]:match('%d+$'))
  end
  return { redis.call('ZCARD', index), positionAt(0), positionAt(-1), cjson.encode(notKept), webhooks }
end

function calls.remove()
  stateOf(call.source).acceptedMs = now
  return remove(call.source, call.position, call.position)
end

function calls.removeAll()
  stateOf(call.source).notKept, changed[call.source] = {}, true
  return remove(call.source, '-inf', '+inf')
end

-- Source, count, goneMs and acceptedMs. Without `call.space`, of all spaces.
function calls.remains()
  local found = {}
  for _, source in ipairs(redis.call('HKEYS', keys.sources)) do
    if not call.space or (source:match('^(.*)/') or '') == call.space then
      local state = stateOf(source)
      local count = redis.call('ZCOUNT', indexOf(source), '-inf', '(' .. call['until'])
      found[#found + 1] = { source, count, state.goneMs or 0, state.acceptedMs or 0 }
    end
  end
  return found
end

local reply = calls[call.kind]()
for source in pairs(changed) do
  local state = states[source]
  -- `last` stays as long as a reader can remember a position.
  local usedMs = math.max(tonumber(state.last) / 1000, state.goneMs or 0)
  if state.bytes == 0 and next(state.notKept) == nil and now - usedMs >= call.maxAgeMs then
    redis.call('HDEL', keys.sources, source)
  else
    redis.call('HSET', keys.sources, source, cjson.encode(state))
  end
end
-- Twice the age, so that it still tells for a week when the last webhook has expired.
if next(changed) then expireAfter(keys.sources, 2 * call.maxAgeMs) end
return reply
