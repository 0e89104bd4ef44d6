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
--
-- Returns an array: 1 if it has found no more entries up to last, else 0; then the entries like XRANGE. If the first one
-- exceeds maxBytes, it is the only one and has no fields.

local items = KEYS[1]
local order, first, last, count, maxBytes = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]

-- The bytes that content and request have for a reader, see compression.ts.
local function sizeOf(fields)
  local content = fields[2]
  return (content:byte(1) == 255 and struct.unpack('>I4', content, 2) or #content) + #(fields[8] or '')
end

local reply, bytes = { 0 }, 0
for i = 1, tonumber(count) do
  -- One at a time, because each is copied into the memory of the script.
  local entry = redis.call(order == 'asc' and 'XRANGE' or 'XREVRANGE', items, first, last, 'COUNT', '1')[1]
  if not entry then
    reply[1] = 1
    break
  end
  bytes = bytes + sizeOf(entry[2])
  if bytes > tonumber(maxBytes) then
    if i == 1 then reply = { entry[1] == last and 1 or 0, { entry[1] } } end
    break
  end
  reply[i + 1], first = entry, '(' .. entry[1]
end
return reply
