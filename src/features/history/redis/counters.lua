#!lua flags=allow-oom
-- Keeps counts over time, and the recent rejected webhooks of each source. Both have a fixed size.
--
-- A range of a series is a hash that is used as a ring: number of a step modulo their count -> "STEP COUNT COUNT…". The field
-- `last` is the time of the last event. For a subscription and for posts, that number with a `+` has JSON: [STEP, COUNTER], see
-- features/history/attempt-counter.ts. It is a field of its own, which old data lacks.
--
-- The rejections of a source are a string with a line for each, "TIME REASON JSON", oldest first. Each process has a string
-- with the serial number of its last write, so that it can repeat one safely.
--
-- KEYS:
--   1 lock  string  of partition 0, see keys.ts
--
-- ARGV:
--   1 json  the call, see `Calls` in counters.ts. It names the keys, see notes.lua
--
-- Returns the reply of the call.

local lock = KEYS[1]
local json = ARGV[1]

local call = cjson.decode(json)
local MAX_REJECTIONS = 20
-- In one step. Further ones count as `other`.
local MAX_CAUSES = 8
-- Of one cause in one step.
local MAX_ERRORS = 3

if redis.call('EXISTS', lock) == 1 then return redis.error_reply('TRYAGAIN the partition is being moved') end
if call.kind == 'ring' then return redis.call('HMGET', call.key, unpack(call.fields)) end
if call.kind == 'rejections' then return redis.call('GET', call.key) or '' end
if call.kind == 'lastEvents' then
  local found = {}
  for i, key in ipairs(call.keys) do found[i] = redis.call('HGET', key, 'last') end
  return found
end

-- A write can have waited for Redis, and must not replace newer counts. A time in the future is from a wrong clock.
local nowMs = (redis.call('TIME')[1] + 1) * 1000
local function isNewer(storedMs, ms) return storedMs > ms and storedMs <= nowMs end

-- Keeps the most frequent kinds, and also the newest one, which could otherwise never catch up.
local function sumOfErrors(errors, added)
  for kind, one in pairs(added or {}) do errors[kind] = { one[1] + (errors[kind] or { 0 })[1], one[2], one[3] } end
  local kinds, newest = {}, nil
  for kind, one in pairs(errors) do
    kinds[#kinds + 1] = kind
    if not newest or one[2] > errors[newest][2] then newest = kind end
  end
  table.sort(kinds, function(a, b)
    if errors[a][1] ~= errors[b][1] then return errors[a][1] > errors[b][1] end
    return errors[a][2] > errors[b][2]
  end)
  for i = MAX_ERRORS + 1, #kinds do
    if kinds[i] ~= newest then errors[kinds[i]] = nil end
  end
  return next(errors) and errors
end

local function addCauses(causes, added)
  local remaining = MAX_CAUSES
  for _ in pairs(causes) do remaining = remaining - 1 end
  for cause, one in pairs(added) do
    local name = (causes[cause] or remaining > 0) and cause or 'other'
    local known = causes[name]
    if known then
      known.count, known.firstMs = known.count + one.count, math.min(known.firstMs, one.firstMs)
      known.postponed = (known.postponed or 0) + (one.postponed or 0)
      if one.lastMs >= known.lastMs then known.lastMs, known.itemId = one.lastMs, one.itemId end
    else
      causes[name], remaining = one, remaining - 1
    end
    causes[name].errors = sumOfErrors(known and known.errors or {}, one.errors)
  end
end

local function addAttempts(ring)
  local field, added = ring.field .. '+', ring.attempts
  local step, sum = unpack(cjson.decode(redis.call('HGET', ring.key, field) or '[]'))
  if step ~= ring.step then sum = { durations = {}, causes = {}, streak = 0 } end
  for ms, count in pairs(added.durations) do sum.durations[ms] = (sum.durations[ms] or 0) + count end
  addCauses(sum.causes, added.causes)
  sum.streak = added.streak + (next(added.causes) and 0 or sum.streak)
  redis.call('HSET', ring.key, field, cjson.encode({ ring.step, sum }))
end

local function addTo(ring)
  local numbers = {}
  for word in (redis.call('HGET', ring.key, ring.field) or ''):gmatch('%d+') do numbers[#numbers + 1] = tonumber(word) end
  if isNewer((numbers[1] or 0) * ring.stepMs, ring.step * ring.stepMs) then return end
  if numbers[1] ~= ring.step then numbers = { ring.step } end
  for i, count in ipairs(ring.counts) do numbers[i + 1] = (numbers[i + 1] or 0) + count end
  redis.call('HSET', ring.key, ring.field, table.concat(numbers, ' '))
  if ring.attempts then addAttempts(ring) end
  if ring.last and not isNewer(tonumber(redis.call('HGET', ring.key, 'last') or 0), tonumber(ring.last)) then
    redis.call('HSET', ring.key, 'last', ring.last)
  end
  redis.call('PEXPIREAT', ring.key, call.expiresAtMs)
end

-- The oldest one of the most frequent reason, so that a flood leaves the others.
local function leastNeeded(lines)
  local counts, firsts, most = {}, {}, nil
  for i, line in ipairs(lines) do
    local reason = line:match('^%d+ (%S+)')
    counts[reason], firsts[reason] = (counts[reason] or 0) + 1, firsts[reason] or i
    if not most or counts[reason] > counts[most] then most = reason end
  end
  return firsts[most]
end

local function reject(rejection)
  local lines = {}
  for line, atMs in (redis.call('GET', rejection.key) or ''):gmatch('((%d+) [^\n]+)') do
    if tonumber(atMs) > call.oldestMs then lines[#lines + 1] = line end
  end
  lines[#lines + 1] = rejection.line
  if #lines > MAX_REJECTIONS then table.remove(lines, leastNeeded(lines)) end
  redis.call('SET', rejection.key, table.concat(lines, '\n'), 'PXAT', call.expiresAtMs)
end

if tonumber(redis.call('GET', call.writer.key) or 0) >= call.writer.serial then return 1 end
redis.call('SET', call.writer.key, call.writer.serial, 'PXAT', call.expiresAtMs)
for _, ring in ipairs(call.rings) do addTo(ring) end
for _, rejection in ipairs(call.rejections) do reject(rejection) end
return 1
