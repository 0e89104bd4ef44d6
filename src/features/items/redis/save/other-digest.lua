-- For save-items.lua: finds an item under the other digest that its content can have in data from before 2.0. Only a save with
-- such a digest runs this, see features/old-digests/redis/old-digest-saves.ts.

-- Exports:
local readOther, findUnderOther, expiredSourceOf

do
  -- See expire-contents.lua.
  local UNKNOWN_SOURCE = ' '

  -- Its kind, s for shared or p for spare; the digest; and for a spare one possibly the id of the event that it lies beside.
  function readOther(text) return { isShared = text:sub(1, 1) == 's', digest = text:sub(2, 21), beside = text:sub(22) } end

  -- The source of an item without a deduplication key whose entry has left the log; nil if Redis does not have it.
  function expiredSourceOf(id, counts, sources)
    if isAfter(id, redis.call('HGET', counts, 'sourced')) then return nil end
    local noted = redis.call('XREVRANGE', sources, id, '-', 'COUNT', 1)[1]
    if noted and noted[2][2] ~= UNKNOWN_SOURCE then return noted[2][2] end
  end

  -- `id` is what the index has for `digest`. Returns the id of the item that the save repeats, or false, and the digest that a new
  -- one gets. If Redis lacks the source of the item with a shared digest, the caller looks in the archive.
  function findUnderOther(other, digest, id, requesterSource, index, items, counts, sources)
    if not other.isShared then
      local isBeside = id == other.beside
      -- The spare digest is always read, because the event may have been erased since.
      return redis.call('HGET', index, other.digest) or not isBeside and id, isBeside and other.digest or digest
    end
    local shared = not id and redis.call('HGET', index, other.digest)
    if not shared then return id, digest end
    local entry = redis.call('XRANGE', items, shared, shared)[1]
    local source = entry and entry[2][4]:match('^%w (%S*) ') or expiredSourceOf(shared, counts, sources)
    return (not source or source == requesterSource) and shared, digest
  end
end
