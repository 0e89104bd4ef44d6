-- The highest version of each object that the consumer has confirmed. Only subscriptions with `outdated` have these keys:
--   versions   hash        only in partition 0: OBJECT -> "VERSION ITEM", and " tied" if another item had that version, too
--   confirmed  sorted set  only in partition 0: OBJECT, by the time of its last confirmation. No two get the same score
--   overtaken  sorted set  "SORTABLE_ID ITEM": an outdated item, and the item with the higher version. Keeps only the newest
-- OBJECT and VERSION come from features/delivery/versions.ts. The archiver copies the first two by their scores, see
-- features/archive/format/version-pages.ts. The field `versionsSince` of the state says from when on a loss of versions concerns the subscription.
--
-- `freshnessOf` returns newest or outdated, and in doubt:
--   'tied'     another item had the same version
--   'unknown'  the item has no version, or one of another kind than the stored one
-- compare.lua also says unknown in place of newest while a higher version may be lost.

-- Exports:
local versions = {}

do
  local KEPT_MS = 30 * 86400000
  local MAX_OBJECTS = 20 * maxWaiting
  local EXPIRED_AT_ONCE = 4
  -- No version that is a time can be further ahead of its item, see MAX_AHEAD_MS in features/delivery/versions.ts.
  local AHEAD_MS = 3600000
  -- A double holds it exactly beside a time.
  local SCORE_STEP = 1 / 1024
  -- Milliseconds for each unit of a version that can be a time: microseconds, or a Unix time in seconds or milliseconds.
  local UNITS_MS = { t = { 0.001 }, n = { 1000, 1 }, s = {} }

  -- 1 if `a` is higher, -1 if lower, 0 for a tie. Nil if one is a number and the other a time.
  function versions.orderOf(a, b)
    if a:sub(1, 1) ~= b:sub(1, 1) then return nil end
    local mainA, stepA = a:match('^(%w+)-(%d*)$')
    local mainB, stepB = b:match('^(%w+)-(%d*)$')
    if mainA ~= mainB then return mainA > mainB and 1 or -1 end
    if stepA == stepB or stepA == '' or stepB == '' then return 0 end
    return stepA > stepB and 1 or -1
  end

  local function storedOf(home, object)
    local version, itemId, tied = (command('HGET', home.versions, object) or ''):match('^(%S+) (%S+)(.*)$')
    return version and { version = version, itemId = itemId, isTied = tied ~= '' }
  end

  local function itemIdOf(one) return one.id .. '-' .. one.partition end

  -- The freshness of an attempt with this object and version, and what is stored.
  function versions.freshnessOf(home, one)
    if not one.object then return 'unknown' end
    local stored = storedOf(home, one.object)
    local order = not stored and 1 or versions.orderOf(one.version, stored.version)
    if not order then return 'unknown' end
    if order == 0 and (stored.isTied or stored.itemId ~= itemIdOf(one)) then return 'tied', stored end
    return order < 0 and 'outdated' or 'newest', stored
  end

  -- When Redis last lost confirmations of this subscription, see data-loss.ts. Nil once they would be forgotten anyway.
  function versions.lostMsOf(home, meta)
    local lostMs = 0
    for _, text in ipairs(list('HGETALL', meta)) do
      lostMs = math.max(lostMs, tonumber(text:match('^versions lost (%d+)$') or 0))
    end
    if now - lostMs >= KEPT_MS then return nil end
    return lostMs >= tonumber(command('HGET', home.state, 'versionsSince') or 0) and lostMs or nil
  end

  -- Whether the version of an attempt is a time that no item from before the loss can have had.
  function versions.isAfterLoss(one, lostMs)
    local kind, number = one.version:match('^(%a)%d?%d?(%d*)')
    for _, unitMs in ipairs(UNITS_MS[kind]) do
      local ms = tonumber(number) * unitMs
      if ms > lostMs + AHEAD_MS and ms <= numbersOf(one.id) + AHEAD_MS then return true end
    end
    return false
  end

  function versions.noteDoubt(home, lostMs) command('HSET', home.state, 'doubted', digits(lostMs) .. ' ' .. digits(now)) end

  -- The time of the loss, if an item was unknown because of it within the last day.
  function versions.recentDoubtOf(home)
    local lostMs, atMs = (command('HGET', home.state, 'doubted') or ''):match('^(%d+) (%d+)$')
    return lostMs and now - atMs < 86400000 and tonumber(lostMs) or nil
  end

  -- A subscription that is created soon after a loss may be one that was lost with its versions.
  function versions.begin(home) command('HSET', home.state, 'versionsSince', digits(now - AHEAD_MS)) end

  local function remove(home, objects)
    if #objects == 0 then return end
    command('HDEL', home.versions, unpack(objects))
    command('ZREM', home.confirmed, unpack(objects))
  end

  local function evict(home)
    remove(home, list('ZRANGEBYSCORE', home.confirmed, '-inf', now - KEPT_MS, 'LIMIT', 0, EXPIRED_AT_ONCE))
    if command('ZCARD', home.confirmed) < MAX_OBJECTS then return end
    remove(home, list('ZRANGE', home.confirmed, 0, 0))
    count(home, 'forgottenEarly', 1)
  end

  -- Only for an attempt that is confirmed in this script.
  function versions.raise(name, one)
    if not hasQueues() then return end
    local home = partOf(logOf[0], name)
    local freshness, stored = versions.freshnessOf(home, one)
    if freshness == 'unknown' or not home.pos then return end
    if not stored then evict(home) end
    if freshness == 'newest' then
      command('HSET', home.versions, one.object, one.version .. ' ' .. itemIdOf(one))
    elseif freshness == 'tied' then
      -- A version with a step holds back earlier steps, so it stays.
      local kept = #one.version > #stored.version and { version = one.version, itemId = itemIdOf(one) } or stored
      command('HSET', home.versions, one.object, kept.version .. ' ' .. kept.itemId .. ' tied')
    end
    -- The archiver continues after the highest score, also if the clock has gone back.
    local highest = tonumber(command('ZRANGE', home.confirmed, -1, -1, 'WITHSCORES')[2] or 0)
    command('ZADD', home.confirmed, string.format('%.4f', math.max(now, highest + SCORE_STEP)), one.object)
  end

  -- Without `by`, the item is no longer outdated.
  function versions.noteOvertaken(part, id, by)
    local sortableId = sortable(id)
    if part.hasOvertaken then command('ZREMRANGEBYLEX', part.overtaken, '[' .. sortableId .. ' ', '(' .. sortableId .. '!') end
    if not by then return end
    if not part.hasOvertaken then setField(part, 'hasOvertaken', 1) end
    command('ZADD', part.overtaken, 0, sortableId .. ' ' .. by)
    if command('ZCARD', part.overtaken) <= maxWaiting then return end
    command('ZREM', part.overtaken, command('ZRANGE', part.overtaken, 0, 0)[1])
  end

  -- The item that was newer when this one was handed out last, or nil.
  function versions.overtakerOf(part, id)
    return part.hasOvertaken and afterId(memberWith(part.overtaken, sortable(id))) or nil
  end
end

function run.forgetVersions(call)
  local home = partOf(logAt(0), call.name)
  if command('DEL', home.versions, home.confirmed) > 0 then eraseFromJournal(home.log) end
  command('HDEL', home.state, 'doubted')
  if home.pos then command('HSET', home.state, 'versionsSince', digits(now)) end
  return 1
end
