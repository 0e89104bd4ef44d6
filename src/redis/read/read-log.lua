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
--   5 maxBytes  the maximum size of all contents
--
-- Returns an array: 1 if there are no more entries up to last, else 0; then the entries like XRANGE. If the first one
-- exceeds maxBytes, it is the only one and has no fields.

local items = KEYS[1]
local order, first, last, count, maxBytes = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]

-- The bytes that a content has for a reader, see compression.ts.
local function sizeOf(content) return content:byte(1) == 255 and struct.unpack('>I4', content, 2) or #content end

local entries = redis.call(order == 'asc' and 'XRANGE' or 'XREVRANGE', items, first, last, 'COUNT', count)
local reply = { #entries < tonumber(count) and 1 or 0 }
local bytes = 0
for i, entry in ipairs(entries) do
  bytes = bytes + sizeOf(entry[2][2])
  if bytes > tonumber(maxBytes) then
    if i == 1 then reply[2] = { entry[1] } end
    if i > 1 or #entries > 1 then reply[1] = 0 end
    break
  end
  reply[i + 1] = entry
end
return reply
