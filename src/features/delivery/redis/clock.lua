-- Pauses and leases are stored as times, so they would last hours longer after a clock that was ahead is corrected.
--
-- The field `datedMs` of a part says when such a time was last written. If that is in the future, the clock has gone back by
-- at least the difference, and all times move back by it. None is then further away than its own pause or lease is long.
--
-- Exports all its top-level names.

-- It runs before anything else uses the part, and whatever the budget: later, old and new times could not be told apart.
local function followClock(part)
  local TOLERATED_MS, MOVED_AT_ONCE = 1000, 1000
  local backMs = part.datedMs - now
  if backMs <= TOLERATED_MS then return end

  -- The sign and the fraction of a score stay, see states.lua.
  local function moveScores(sign, min, max)
    local found = list('ZRANGEBYSCORE', part.open, min, max, 'WITHSCORES')
    for i = 1, #found, 2 do
      local ms = sign * found[i + 1]
      found[i], found[i + 1] = string.format('%.1f', sign * math.max(ms - backMs, now - ms % 1)), found[i]
    end
    for from = 1, #found, 2 * MOVED_AT_ONCE do
      command('ZADD', part.open, unpack(found, from, math.min(#found, from + 2 * MOVED_AT_ONCE - 1)))
    end
  end
  moveScores(1, '(' .. digits(now), '+inf')
  moveScores(-1, '-inf', '(' .. digits(-now))

  local paused, halted, timed, haltMs = unpack(command('HMGET', part.state, 'paused', 'halted', 'timedHalt', 'haltMs'))
  local function begun(text) return (text:gsub('^%d+', function(ms) return digits(math.min(ms, now)) end)) end
  if halted then
    command('HSET', part.state, 'halted', begun(halted))
  elseif paused then
    local sinceMs, untilMs, rest = (timed or ''):match('^(%d+) (%d+) (.*)$')
    -- The pause of a person must not end early, and one until a time of day keeps that time.
    untilMs = math.min(untilMs or 0, haltMs and now + haltMs or math.huge)
    if sinceMs then command('HSET', part.state, 'timedHalt', begun(sinceMs) .. ' ' .. digits(untilMs) .. ' ' .. rest) end
    command('HSET', part.state, 'paused', digits(math.max(paused - backMs, untilMs)))
  end
  part.datedMs = now
  command('HSET', part.state, 'datedMs', digits(now))
end
