#!lua flags=no-writes
-- Reads the log entries with some ids, up to a limit of bytes.
--
-- KEYS:
--   1 items  stream
--
-- ARGV:
--   1 ids        with a space between them
--   2 maxBytes   it ends with the entry that reaches this size. One that is larger by itself is left out
--   3 maxAbsent  it ends when it has left out so many, including those that the log lacks
--
-- Returns an array: how many of the ids it has looked at; then their entries, see log-entries.lua.

local items = KEYS[1]
local ids, maxBytes, maxAbsent = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3])

local reply, bytes, absent = { 0 }, 0, 0
for id in ids:gmatch('%S+') do
  local entry = redis.call('XRANGE', items, id, id)[1]
  local size, isShort = 0, false
  if entry then size, isShort = sizeOf(entry[2]) end
  if entry and size <= maxBytes then append(reply, entry, isShort) else absent = absent + 1 end
  reply[1], bytes = reply[1] + 1, bytes + size
  if bytes >= maxBytes or absent == maxAbsent then break end
end
return completed(reply)
