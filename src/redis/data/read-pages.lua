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
-- Returns an array for each log: 1 if it has no further entry, else 0; then the entries, see log-entries.lua.

local count, pageBytes, entryBytes, last = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3]), ARGV[4]

local function pageOf(log, first)
  local page, entries, bytes = { 0 }, 0, 0
  while entries < count and bytes < pageBytes do
    -- One at a time, because each is copied into the memory of the script.
    local entry = redis.call('XRANGE', log, first, last, 'COUNT', '1')[1]
    if not entry then
      page[1] = 1
      break
    end
    local size, isShort = sizeOf(entry[2])
    if size > entryBytes then
      append(page, { entry[1], {}, size })
      break
    end
    append(page, entry, isShort)
    first, entries, bytes = '(' .. entry[1], entries + 1, bytes + size
  end
  return completed(page)
end

local pages = {}
for i, log in ipairs(KEYS) do pages[i] = pageOf(log, ARGV[4 + i]) end
return pages
