#!lua flags=no-writes
-- Reads the next entries of several logs at one instant, like XREAD, but limited in bytes.
--
-- KEYS: the streams.
--
-- ARGV:
--   1 count       the maximum number of entries of each log
--   2 pageBytes   a page ends with the entry that reaches this size
--   3 entryBytes  a larger entry ends its page, and comes as its id, no fields, and its size
--   4 last        where to end, as for XRANGE
--   then where to begin in each log, as for XRANGE
--
-- Returns an array for each log: 1 if it has no further entry, else 0; then the entries like XRANGE.

local count, pageBytes, entryBytes, last = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3]), ARGV[4]

-- The bytes that content and request have for a reader, see compression.ts.
local function sizeOf(fields)
  local content = fields[2]
  return (content:byte(1) == 255 and struct.unpack('>I4', content, 2) or #content) + #(fields[8] or '')
end

local function pageOf(log, first)
  local page, bytes = { 0 }, 0
  while #page <= count and bytes < pageBytes do
    -- One at a time, because each is copied into the memory of the script.
    local entry = redis.call('XRANGE', log, first, last, 'COUNT', '1')[1]
    if not entry then
      page[1] = 1
      break
    end
    local size = sizeOf(entry[2])
    page[#page + 1] = size > entryBytes and { entry[1], {}, size } or entry
    if size > entryBytes then break end
    first, bytes = '(' .. entry[1], bytes + size
  end
  return page
end

local pages = {}
for i, log in ipairs(KEYS) do pages[i] = pageOf(log, ARGV[4 + i]) end
return pages
