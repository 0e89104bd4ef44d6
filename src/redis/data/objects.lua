-- The heads of objects. ids-in-lua.ts puts it into each script that adds versions to the index, or removes them.
--
-- Each version has its own entry in the index, see model/object-digest.ts. The head of an object only says which one is the
-- newest, so the digests are enough to rebuild it. The heads of a source are in 256 hashes of each partition:
--   field  the first 12 bytes of the digest of the object
--   value  "NUMBER/COUNT ", then the mark of the newest version after its length in one byte, then the highest version that the
--          sender has named, if the mark has another one. COUNT is the number of versions in the index, and is left out
--          while none is missing.
-- If the newest version is erased, its mark is empty, and its id follows. Without any version, there is no head.
--
-- `index` is the start of the keys of a partition's index. The includer defines SET_FIELD, the command that its user may write with.

local OBJECT_BYTES, CONTENT_BYTES, VERSION_NUMBERS = 20, 10, 4294967296

local function isVersion(digest) return #digest > OBJECT_BYTES end

local function versionDigest(object, number, mark)
  local sum = (struct.unpack('>I4', object, 3) + number) % VERSION_NUMBERS
  return object:sub(1, 2) .. struct.pack('>I4', sum) .. object:sub(3) .. mark
end

-- Returns the object, the number and the mark.
local function versionIn(digest)
  local sum, base = struct.unpack('>I4I4', digest, 3)
  return digest:sub(1, 2) .. digest:sub(7, 24), (sum - base) % VERSION_NUMBERS, digest:sub(25)
end

-- As `placementOf` in keys.ts.
local function bucketKeyOf(index, buckets, digest) return index .. string.format('%d', struct.unpack('>I4', digest, 3) % buckets) end

-- As `headsKey` in keys.ts.
local owners = {}
local function headsKey(index, owner, bucket)
  owners[owner] = owners[owner] or string.format('objects.%08x%08x.', struct.unpack('>I4I4', owner))
  return index .. owners[owner] .. string.format('%d', bucket)
end

-- An object without a head has the number 0.
local function readHead(index, object)
  local key, field = headsKey(index, object:sub(13), object:byte(3)), object:sub(1, 12)
  local value = redis.call('HGET', key, field) or '0 \0'
  local number, count, at = value:match('^(%d+)/?(%d*) ()')
  local mark, restAt = struct.unpack('Bc0', value, at)
  number = tonumber(number)
  return { key = key, field = field, number = number, count = tonumber(count) or number, mark = mark, rest = value:sub(restAt) }
end

local function writeHead(head)
  if head.count <= 0 or SET_FIELD == 'HSETNX' then redis.call('HDEL', head.key, head.field) end
  if head.count <= 0 then return end
  local numbers = string.format(head.count == head.number and '%d ' or '%d/%d ', head.number, head.count)
  local value = numbers .. string.char(#head.mark) .. head.mark .. head.rest
  redis.call(SET_FIELD, head.key, head.field, value)
end

-- The id of the newest version; false if it was erased, or if there is none.
local function newestId(index, buckets, object, head)
  if head.mark == '' then return false end
  local digest = versionDigest(object, head.number, head.mark)
  return redis.call('HGET', bucketKeyOf(index, buckets, digest), digest)
end

-- The `version` that the sender gave one item, and the highest `version` that it has sent for the object. Empty without one.
local function namedIn(mark) return mark:sub(CONTENT_BYTES + 1) end
local function highestOf(head) return head.mark ~= '' and (head.rest ~= '' and head.rest or namedIn(head.mark)) or '' end

-- The id of the newest version if it was erased; else false.
local function erasedId(head) return head.mark == '' and head.rest ~= '' and head.rest end

-- Call it after a catch-up has added any entry to the index. Returns whether that was a version.
local function afterIndexing(index, buckets, digest, id)
  if not isVersion(digest) then return false end
  local object, number, mark = versionIn(digest)
  local head = readHead(index, object)
  if isAfter(id, newestId(index, buckets, object, head) or erasedId(head)) then
    local highest = number == head.number + 1 and namedIn(mark) == '' and highestOf(head) or ''
    head.number, head.mark, head.rest = number, mark, highest
  end
  head.count = head.count + 1
  writeHead(head)
  return true
end

-- Call it after any entry has left the index. Returns whether its object still has versions, but no longer its newest one.
local function afterUnindexing(index, digest, id)
  if not isVersion(digest) then return false end
  local object, number, mark = versionIn(digest)
  local head = readHead(index, object)
  local wasNewest = head.number == number and head.mark == mark
  if wasNewest then head.mark, head.rest = '', id end
  head.count = head.count - 1
  writeHead(head)
  return wasNewest and head.count > 0
end
