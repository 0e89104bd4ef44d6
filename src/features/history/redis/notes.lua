#!lua flags=allow-oom
-- Keeps the notes about the items of one partition. It also runs when Redis is full, because it then only frees memory.
--
-- Each pool has its own quota, so that a flood of successes removes no failure. A pool is a few generations, and each is a
-- hash: id of an item -> its notes, one on each line. Only the newest generation grows, and the oldest is deleted whole. So
-- a note needs no index and no timer. The hash `state` has:
--   pools     JSON: for each pool its generations, oldest first, each with slot, startMs, bytes, and the times of its
--             oldest and newest item
--   deleted   the count of erased items when notes were last removed for one, see erase-items.lua
--   erasedMs  no item that was saved later has been erased
--   lostMs    items that were saved until then may lack notes, other than those of successes
--
-- KEYS:
--   1 counts  hash    see keys.ts
--   2 lock    string  of the partition, see keys.ts
--   3 items   stream  the log of the partition
--
-- ARGV:
--   1 start  of the keys of the history. No KEYS, because instances have the rights of subscriptions only within scripts
--   2 json   the call, see `Calls` in notes.ts. Further arguments are the ids and notes of its pools, in turns
--
-- Returns the reply of the call.

local counts, lock, items = KEYS[1], KEYS[2], KEYS[3]
local start, json = ARGV[1], ARGV[2]

local call, state = cjson.decode(json), start .. 'state'
local SLOTS = 6
-- To estimate memory: the bytes that Redis adds to each field of a hash, and a factor for what its allocator rounds up.
local FIELD_BYTES, ROUNDING = 100, 1.25
local MAX_ITEM_BYTES = 16384
local CUT = '["cut"]\n'

if redis.call('EXISTS', lock) == 1 then return redis.error_reply('TRYAGAIN the partition is being moved') end

local function digits(number) return string.format('%.0f', number) end
local function msOf(id) return tonumber(id:match('^%d+')) end
local function keyOf(pool, generation) return start .. pool .. '.' .. generation.slot end

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local stored, deletedThen, erasedMs, lostMs = unpack(redis.call('HMGET', state, 'pools', 'deleted', 'erasedMs', 'lostMs'))
local deleted, expired, trimmed, newestErasedMs =
  unpack(redis.call('HMGET', counts, 'deleted', 'expired', 'trimmed', 'erasedMs'))
local pools, isChanged = cjson.decode(stored or '{}'), false
deleted, expired, trimmed = deleted or '0', expired or '0-0', trimmed or '0-0'
erasedMs, lostMs = math.max(tonumber(erasedMs or 0), tonumber(newestErasedMs or 0)), tonumber(lostMs or 0)

-- A catch-up or a repair of the archive removes items without their notes, and it is not known which.
local hasUnknownErasure = deleted ~= (deletedThen or '0')

-- Reading -----------------------------------------------------------------------------------------------------------------

local function isShown(generation) return not hasUnknownErasure and now - generation.startMs < call.maxAgeMs end

if call.kind == 'read' then
  local texts = {}
  for i in ipairs(call.ids) do texts[i] = '' end
  for pool, generations in pairs(pools) do
    for _, generation in ipairs(generations) do
      for i, text in ipairs(isShown(generation) and redis.call('HMGET', keyOf(pool, generation), unpack(call.ids)) or {}) do
        if text and isAfter(call.ids[i], expired) then texts[i] = texts[i] .. text end
      end
    end
  end
  return { texts, stored and hasUnknownErasure and now or lostMs }
end

local function lastLineIn(text, beginning)
  local last, at = nil, text:find(beginning, 1, true)
  while at do last, at = at, text:find(beginning, at + 1, true) end
  return last and text:sub(last, text:find('\n', last, true))
end

if call.kind == 'lastLines' then
  local lines = {}
  for i in ipairs(call.ids) do lines[i] = '' end
  for _, generation in ipairs(pools[call.pool] or {}) do
    local texts = isShown(generation) and redis.call('HMGET', keyOf(call.pool, generation), unpack(call.ids)) or {}
    for i, text in ipairs(texts) do
      lines[i] = text and isAfter(call.ids[i], expired) and lastLineIn(text, call.beginning) or lines[i]
    end
  end
  return lines
end

if call.kind == 'ids' then
  local ids = {}
  for i, generation in ipairs(pools[call.pool] or {}) do
    ids[i] = isShown(generation) and redis.call('HKEYS', keyOf(call.pool, generation)) or {}
  end
  return ids
end

-- Removing ----------------------------------------------------------------------------------------------------------------

-- Keeps when it happened, and with which status. See note-lines.ts for the fields.
local function redacted(line)
  -- Half of a surrogate pair cannot be decoded.
  local isRead, note = pcall(cjson.decode, line)
  if not isRead then return CUT end
  if note[1] == 'repeat' then return '["repeat",' .. digits(note[2]) .. ',[],true]\n' end
  if note[1] ~= 'attempt' then return line end
  note[7], note[10] = note[7] ~= cjson.null and call.text or cjson.null, cjson.null
  return cjson.encode(note) .. '\n'
end

if call.kind == 'redact' then
  for pool, generations in pairs(pools) do
    for _, generation in ipairs(generations) do
      local text = redis.call('HGET', keyOf(pool, generation), call.id)
      if text then redis.call('HSET', keyOf(pool, generation), call.id, (text:gsub('[^\n]+\n', redacted))) end
    end
  end
  return 1
end

local function markLost(untilMs) lostMs, isChanged = math.max(lostMs, untilMs), true end

local function dropOldest(pool)
  local generation = table.remove(pools[pool], 1)
  redis.call('DEL', keyOf(pool, generation))
  markLost(pool == 'successes' and 0 or generation.newestMs)
end

local function removeExpired(pool, generation)
  local key, ids = keyOf(pool, generation), {}
  generation.oldestMs, isChanged = now, true
  for _, id in ipairs(redis.call('HKEYS', key)) do
    if isAfter(id, expired) then generation.oldestMs = math.min(generation.oldestMs, msOf(id)) else ids[#ids + 1] = id end
  end
  for from = 1, #ids, 1000 do redis.call('HDEL', key, unpack(ids, from, math.min(#ids, from + 999))) end
end

local function bytesIn(generations)
  local bytes = 0
  for _, generation in ipairs(generations) do bytes = bytes + generation.bytes end
  return bytes
end

local function tidy()
  for pool, generations in pairs(pools) do
    while generations[1] and (not isShown(generations[1]) or bytesIn(generations) > call.quotas[pool]) do dropOldest(pool) end
    for _, generation in ipairs(generations) do
      if generation.oldestMs <= msOf(expired) then removeExpired(pool, generation) end
    end
  end
end

-- Adding ------------------------------------------------------------------------------------------------------------------

-- Items that are only in the archive. The instance looks for them, and calls again with `deleted` as it was before that.
local doubtful = {}

-- A note must never come back after its item was erased. Reading an entry is expensive, and rarely needed.
local function exists(id)
  if expired ~= '0-0' and not isAfter(id, expired) then return false end
  if deleted == '0' or call.foundAt == deleted or msOf(id) > erasedMs then return true end
  if isAfter(id, trimmed) then return #redis.call('XRANGE', items, id, id) == 1 end
  doubtful[#doubtful + 1] = id
  return false
end

local function growing(pool, quota)
  pools[pool] = pools[pool] or {}
  local generations = pools[pool]
  local newest = generations[#generations]
  if newest and newest.bytes < quota / SLOTS and now - newest.startMs < call.maxAgeMs / SLOTS then return newest end
  if #generations == SLOTS then dropOldest(pool) end
  local slot = newest and (newest.slot + 1) % SLOTS or 0
  generations[#generations + 1] = { slot = slot, startMs = now, bytes = 0, oldestMs = now, newestMs = 0 }
  redis.call('DEL', keyOf(pool, generations[#generations]))
  return generations[#generations]
end

-- Keeps the last lines.
local function shortened(text, bytes)
  if #text <= bytes then return text end
  return CUT .. text:sub(text:find('\n', #text - bytes, true) + 1)
end

-- So that the keys also leave while no instance runs.
local function expireAt(key, ms) redis.call('PEXPIREAT', key, digits(ms)) end

local function add(pool, first, last)
  local quota, ids, texts = call.quotas[pool], {}, {}
  for i = first, last, 2 do
    if exists(ARGV[i]) then ids[#ids + 1], texts[#ids + 1] = ARGV[i], ARGV[i + 1] end
  end
  if #ids == 0 then return end
  local generation = growing(pool, quota)
  local key, fields = keyOf(pool, generation), {}
  for i, before in ipairs(redis.call('HMGET', key, unpack(ids))) do
    local text, ms = shortened((before or '') .. texts[i], math.floor(math.min(MAX_ITEM_BYTES, quota / 2))), msOf(ids[i])
    local bytes = generation.bytes + math.ceil((#text - #(before or '')) * ROUNDING) + (before and 0 or FIELD_BYTES)
    if bytes <= quota then
      fields[#fields + 1], fields[#fields + 2] = ids[i], text
      generation.bytes = bytes
      generation.oldestMs, generation.newestMs = math.min(generation.oldestMs, ms), math.max(generation.newestMs, ms)
    elseif pool ~= 'successes' then
      markLost(ms)
    end
  end
  isChanged = true
  if #fields > 0 then redis.call('HSET', key, unpack(fields)) end
  expireAt(key, generation.startMs + call.maxAgeMs)
end

local function settleErasures()
  erasedMs = math.max(erasedMs, now)
  -- Ids can be ahead of the clock.
  for i = 3, #ARGV, 2 do erasedMs = math.max(erasedMs, msOf(ARGV[i])) end
  hasUnknownErasure, isChanged = false, true
end

if call.lostMs then markLost(call.lostMs) end
if not stored and #ARGV == 2 and not isChanged then return { deleted, doubtful } end
tidy()
if hasUnknownErasure then settleErasures() end
local first = 3
for _, part in ipairs(call.parts) do
  add(part.pool, first, first + 2 * part.count - 1)
  first = first + 2 * part.count
end
tidy()
if isChanged then
  local fields = { 'pools', cjson.encode(pools), 'deleted', deleted, 'erasedMs', digits(erasedMs), 'lostMs', digits(lostMs) }
  redis.call('HSET', state, unpack(fields))
  expireAt(state, now + call.maxAgeMs)
end
return { deleted, doubtful }
