-- The uploads that are under way. One that was prepared before an erasure can arrive after its sweep, so no receipt is complete
-- until that upload is over, and another sweep has looked for its file.
--
-- `uploads` in the counts is JSON. It has for each ticket:
--   readMs  the file has nothing that was erased before this time
--   atMs    when it began, and `forMs`: after so long it counts as over, although nobody has seen its end
--   isLate  a sweep has looked for files without waiting for it. It then stays here until a further sweep has ended

local function uploadsIn(keys) return cjson.decode(redis.call('HGET', keys.counts, 'uploads') or '{}') end

local function storeUploads(keys, uploads)
  if next(uploads) == nil then return redis.call('HDEL', keys.counts, 'uploads') end
  redis.call('HSET', keys.counts, 'uploads', cjson.encode(uploads))
end

-- A clock that was ahead must not make one last.
local function isOver(upload, nowMs) return math.abs(nowMs - upload.atMs) >= upload.forMs end

local function withoutLapsed(uploads)
  local nowMs = serverMs()
  for ticket, upload in pairs(uploads) do
    if not upload.isLate and isOver(upload, nowMs) then uploads[ticket] = nil end
  end
  return uploads
end

-- The tickets of the late uploads, and whether all of them are over.
local function lateUploadsIn(keys)
  local tickets, areOver, nowMs = {}, 1, serverMs()
  for ticket, upload in pairs(uploadsIn(keys)) do
    if upload.isLate then
      tickets[#tickets + 1] = ticket
      if not isOver(upload, nowMs) then areOver = 0 end
    end
  end
  return tickets, areOver
end

local function dropUploads(keys, tickets)
  local uploads = uploadsIn(keys)
  for _, ticket in ipairs(tickets) do uploads[ticket] = nil end
  storeUploads(keys, uploads)
end

function steps.beginUpload(keys, call)
  if call.readMs < countOf(keys, 'fenceMs') then return 0 end
  local uploads = withoutLapsed(uploadsIn(keys))
  uploads[call.ticket] = { readMs = call.readMs, atMs = serverMs(), forMs = call.forMs }
  storeUploads(keys, uploads)
  return 1
end

-- From now on, a file that was prepared before `call.ms` has arrived, is known as late, or is never sent.
function steps.fence(keys, call)
  setCount(keys, 'fenceMs', math.max(call.ms, countOf(keys, 'fenceMs')))
  local uploads = withoutLapsed(uploadsIn(keys))
  for _, upload in pairs(uploads) do upload.isLate = upload.isLate or upload.readMs < call.ms or nil end
  storeUploads(keys, uploads)
  return 1
end

-- It needs no state, because it matters most after a failover or a catch-up. An empty Redis stays empty.
local function endUpload(keys, call)
  if not redis.call('HGET', keys.counts, 'archive') then return 0 end
  local uploads = uploadsIn(keys)
  local known = uploads[call.ticket]
  uploads[call.ticket] = nil
  -- Under a new ticket, because a running sweep may have taken the former one for over.
  if not known or known.isLate then
    uploads[call.ticket .. ' ended'] = { readMs = call.readMs, atMs = 0, forMs = 0, isLate = true }
    if call.readMs < countOf(keys, 'sweptMs') and not known then setCount(keys, 'sweptMs', call.readMs) end
  end
  storeUploads(keys, uploads)
  return 1
end
