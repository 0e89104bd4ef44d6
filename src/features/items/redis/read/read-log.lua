#!lua flags=no-writes
-- Reads log entries up to a limit of bytes. XRANGE limits only their number, and one entry can have megabytes.
--
-- KEYS:
--   1 items  stream
--
-- ARGV:
--   1 order     asc or desc
--   2 first     where to begin, as for XRANGE or XREVRANGE
--   3 last      where to end
--   4 count     the maximum number of entries
--   5 maxBytes  the maximum size of all contents and requests
--   6 form      stored: no entries are joined, so that all bytes stay as they are
--
-- Returns an array: 1 if it has found no more entries up to last, else 0; then the entries, see log-entries.lua. If the first
-- one exceeds maxBytes, it is the only one and has no fields.

local items = KEYS[1]
local order, first, last, count, maxBytes, form = ARGV[1], ARGV[2], ARGV[3], ARGV[4], tonumber(ARGV[5]), ARGV[6]

local call, range = redis.call, order == 'asc' and 'XRANGE' or 'XREVRANGE'
local reply, bytes = { 0 }, 0
for i = 1, tonumber(count) do
  -- One at a time, because each is copied into the memory of the script.
  local entry = call(range, items, first, last, 'COUNT', '1')[1]
  if not entry then
    reply[1] = 1
    break
  end
  local size, isShort = sizeOf(entry[2])
  bytes = bytes + size
  if bytes > maxBytes then
    if i == 1 then reply = { entry[1] == last and 1 or 0, { entry[1] } } end
    break
  end
  append(reply, entry, isShort and form ~= 'stored')
  first = '(' .. entry[1]
end
return completed(reply)
