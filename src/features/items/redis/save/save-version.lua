-- For save-items.lua: compares a version with the newest one of its object. features/items/README.md explains the rules.
--
-- Its results; with each, nothing was saved:
--   {'full'}                                    an unchanged webhook whose arrival a full Redis cannot note
--   {'unchanged', id, number}                   a duplicate of the newest version, of which only the id is wanted
--   {'contested', id, since, isRetry, content}  a version that may be older than the newest, see `Contested` in ports.ts

-- Exports:
local readVersion, compareVersion, noteVersion, writeRequests

do
  -- For each version, after the fields of its item:
  --   1 mark       see model/object-digest.ts
  --   2 request    the key of its record, the TTL in seconds, the attempt, and the list of new records (see keys.ts).
  --                Empty if it is that of the version before
  --   3 line       its number in the request
  --   4 flags      1: an earlier commit may have saved it. 2: of an unchanged object, only the id is wanted.
  --                4: all lines of the request are as old as its first attempt
  --   5 arrived    for a late one, the last id before its arrival; else empty
  --   6 examined   the versions up to this id are no reason against it; may be empty
  --   7 webhook    empty, or for a webhook: when it arrived, and the key and the TTL in seconds of `noteUnchanged`
  local VERSION = '>Bc0 I4c0 I4 B Bc0 Bc0 I4c0'
  -- One table for all, because each item is decided before the next one is read.
  local version = {}

  function readVersion(batch, at)
    local request
    version.mark, request, version.line, version.flags, version.arrived, version.examined, version.webhook, at =
      struct.unpack(VERSION, batch, at)
    if request ~= '' then version.request = request end
    return version, at
  end

  -- The record of a request is "SINCE ATTEMPT LINE BEFORE": the last id when it was first seen, its latest attempt, the highest
  -- line that was seen, and the highest that earlier attempts had brought. So an unchanged row needs no record of its own.
  local requests = {}

  local function requestOf(text, lastId)
    if requests[text] then return requests[text] end
    local key, ttlSeconds, attempt, newRecords = text:match('(%S+) (%d+) (%S+) (%S+)')
    local stored = redis.call('GET', key)
    local since, latest, line, before = (stored or ''):match('(%S+) (%S+) (%S+) (%S+)')
    requests[text] = {
      key = key, ttlSeconds = ttlSeconds, attempt = attempt, newRecords = newRecords, stored = stored,
      since = since or lastId(), line = tonumber(line or 0), before = tonumber(latest == attempt and before or line or -1),
    }
    return requests[text]
  end

  local function writeRequest(one)
    local record = string.format('%s %s %.0f %.0f', one.since, one.attempt, one.line, one.before)
    -- Only the first attempt sets the time, or a key that is used each night would never expire.
    if one.before < 0 then
      redis.call('SET', one.key, record, 'EX', one.ttlSeconds)
    else
      redis.call('SET', one.key, record, 'KEEPTTL')
    end
    if record ~= one.stored and one.newRecords ~= '-' then redis.call('RPUSHX', one.newRecords, one.key) end
  end

  -- A full Redis gets no new record, but that of a retry is updated. Otherwise an attempt that still waits for memory could save
  -- a version that the retry was told is outdated.
  function writeRequests(isFull)
    for _, one in pairs(requests) do
      if one.isRetried or not isFull then writeRequest(one) end
    end
  end

  -- Of two versions that senders have named: positive if the first is higher. Nil if one is missing, or of another kind.
  local function compare(a, b)
    if a == '' or b == '' or math.floor(a:byte() / 16) ~= math.floor(b:byte() / 16) then return nil end
    for i = 1, math.max(#a, #b) do
      local difference = (a:byte(i) or 0) - (b:byte(i) or 0)
      if difference ~= 0 then return difference end
    end
    return 0
  end

  -- For a retry or a late item: the last id before it first arrived. A version with a later id may be newer. Otherwise nil.
  local function contestedSince(version, request, isRetry)
    local since = (isRetry or version.flags % 2 == 1) and request.since or nil
    if version.arrived ~= '' and (not since or isAfter(since, version.arrived)) then since = version.arrived end
    return since and version.examined ~= '' and isAfter(version.examined, since) and version.examined or since
  end

  -- A webhook that changes nothing leaves no version, so its arrival is noted. Otherwise an earlier one that is still held would
  -- replace the content that it has confirmed.
  local function noteUnchanged(version, request)
    local arrivedMs, key, ttlSeconds = version.webhook:match('(%d+) (%S+) (%d+)')
    if tonumber(arrivedMs) <= tonumber(redis.call('GET', key) or 0) then return end
    redis.call('SET', key, arrivedMs, 'EX', ttlSeconds)
    if request.newRecords ~= '-' then redis.call('RPUSHX', request.newRecords, key) end
  end

  local function isBeforeUnchanged(version)
    if version.arrived == '' or version.webhook == '' then return false end
    local arrivedMs, key = version.webhook:match('(%d+) (%S+)')
    return tonumber(arrivedMs) < tonumber(redis.call('GET', key) or 0)
  end

  -- Returns the id of the newest version if the item is a duplicate of it; or false, and a result if it must not be saved either.
  function compareVersion(version, index, buckets, object, lastId, isFull)
    local request, head = requestOf(version.request, lastId), readHead(index, object)
    local line = version.line
    local isRetry, id = (version.flags >= 4 and 0 or line) <= request.before, newestId(index, buckets, object, head)
    request.line, version.head, version.previous = math.max(request.line, line), head, id or erasedId(head)
    if not id then return false end
    request.isRetried = request.isRetried or isRetry
    local named = namedIn(version.mark)
    local order = named ~= '' and compare(named, highestOf(head)) or nil
    local since = contestedSince(version, request, isRetry)
    if head.mark == version.mark or head.mark:sub(1, CONTENT_BYTES) == version.mark:sub(1, CONTENT_BYTES) then
      if version.webhook ~= '' and not isRetry and (order or 0) >= 0 then
        if isFull then return false, { 'full' } end
        noteUnchanged(version, request)
      end
      -- Otherwise another content with a version in between would replace it.
      if not isFull and named ~= '' and (order or 1) > 0 then
        head.rest = named
        writeHead(head)
        -- No new item tells the copy of a partition about it, see partition-copy.ts.
        if request.newRecords ~= '-' then
          redis.call('RPUSHX', request.newRecords, 'head ' .. ('%02x'):rep(#object):format(object:byte(1, -1)))
        end
      end
      if version.flags % 4 >= 2 and not since then return false, { 'unchanged', id, head.number } end
      -- The object may have left the content that this request has saved, and returned to it.
      if since and head.number > 1 and isAfter(id, since) then return false, { 'contested', id, since, isRetry and 1 or 0, 'same' } end
      return id
    end
    local isLower = order and order < 0 or (order or 0) == 0 and isBeforeUnchanged(version)
    if isLower or (order or 0) == 0 and since and isAfter(id, since) then
      return false, { 'contested', id, since or id, isRetry and 1 or 0, isLower and 'lower' or 'other' }
    end
    return false
  end

  -- Makes the version the newest. Returns its bucket, its digest, and the fields to add to its details, which end that JSON.
  function noteVersion(version, index, buckets, object, items)
    local head = version.head
    local highest = namedIn(version.mark) == '' and highestOf(head) or ''
    head.count, head.mark, head.rest = head.count + 1, version.mark, highest
    local bucket, digest
    -- Skip a number if its entry exists. That is a version which Redis had lost, and which a late file has brought back.
    repeat
      head.number = head.number + 1
      digest = versionDigest(object, head.number, head.mark)
      bucket = bucketKeyOf(index, buckets, digest)
    until not redis.call('HGET', bucket, digest)
    writeHead(head)
    local previous = version.previous and ',"previousId":"' .. version.previous .. '-' .. items:match('{(%d+)}$') .. '"' or ''
    return bucket, digest, string.format('"versionNumber":%d%s}', head.number, previous)
  end
end
