-- Runs the step for each partition. Every step that is not refused writes, because without a write, WAIT confirms nothing.
--
-- Returns for each call an array:
--   {'done', reply}  for the step `state`, the reply is its status and its description
--   {'moved'}        the partition is on another master, or on its way there
--   {'refused'}      Redis is no longer in the state for which the step was prepared

local function run(keys, call)
  if redis.pcall('EXISTS', keys.lock) ~= 0 then return { 'moved' } end
  if step == 'state' then
    local status = statusOf(keys, call)
    return { 'done', { status, describe(keys, call, status) } }
  end
  if step == 'report' then return { 'done', report(keys, call) } end
  if step == 'endUpload' then return { 'done', endUpload(keys, call) } end
  if resize[step] then
    redis.call('HINCRBY', keys.counts, 'commits', 1)
    return { 'done', resize[step](keys, call) }
  end
  -- The caller has found the buckets of its items with another number.
  if tonumber(redis.call('HGET', keys.counts, 'buckets') or call.buckets) ~= call.buckets then return { 'refused' } end
  -- The caller read its state before the last catch-up ended.
  if countOf(keys, 'caughtUpMs') ~= call.caughtUpMs then return { 'refused' } end
  local round = countOf(keys, 'round')
  if steps[step] then
    -- Since the archiver has read its state, Redis was replaced by an older one, or a catch-up has begun another history.
    local isSameEpoch = math.floor(round / EPOCH_ROUNDS) == math.floor(call.round / EPOCH_ROUNDS)
    if round < call.round or not isSameEpoch or isCatchingUp(keys) then return { 'refused' } end
    redis.call('HINCRBY', keys.counts, 'round', 1)
    return { 'done', steps[step](keys, call) }
  end
  -- Another archiver has finished first, or has written segments that the plan lacks. Saves may have begun.
  if round >= call.round or markOf(keys, 'sealed') ~= call.sealed then return { 'refused' } end
  -- An archiver that has not seen a late journal file has swept, and may delete files of the plan.
  if countOf(keys, 'removals') ~= call.removals then return { 'refused' } end
  redis.call('HINCRBY', keys.counts, 'catchingUp', 1)
  local reply = catchUp[step](keys, call)
  return reply == REFUSED and { 'refused' } or { 'done', reply }
end

local replies = {}
for i, call in ipairs(cjson.decode(calls)) do replies[i] = run(call.keys, call) end
return replies
