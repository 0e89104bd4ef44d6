-- That the newest version of an object was erased does not follow from the index, so the archive keeps a note of it. `start` is
-- the digest of that version without its mark, so it says nothing about the content. See archiver/erased-heads.ts.

local START_BYTES = 24

-- As `afterUnindexing`, for an erasure. `unlisted` is the set of notes that the archiver has yet to list; false without an archive.
local function afterErasing(index, digest, id, unlisted)
  if afterUnindexing(index, digest, id) and unlisted then
    redis.call('SADD', unlisted, ('%02x'):rep(START_BYTES):format(digest:byte(1, START_BYTES)) .. ' newest ' .. id)
  end
end

local function isErasedHead(index, start, id) return erasedId(readHead(index, (versionIn(start)))) == id end

-- Call it when the index is complete. It does nothing if the object has no version, or a later one.
local function restoreErasedHead(index, buckets, start, id)
  local object, number = versionIn(start)
  local head = readHead(index, object)
  if head.count == 0 or not isAfter(id, newestId(index, buckets, object, head) or erasedId(head)) then return end
  head.number, head.mark, head.rest = number, '', id
  writeHead(head)
end
