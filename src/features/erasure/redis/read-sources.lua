#!lua flags=no-writes
-- Reads the sources of some log entries, without sending their contents.
--
-- KEYS:
--   1 items  stream
--
-- ARGV:
--   1 after  the id after which to begin
--   2 last   the id at which to end
--
-- Returns an array: 1 if there are no more entries up to last, else 0; then the id and source of each entry.

local items = KEYS[1]
local after, last = ARGV[1], ARGV[2]
-- It ends at the first of these limits, because it blocks Redis.
local MAX_ENTRIES, MAX_BYTES, READ_AT_ONCE = 500, 1048576, 4

local reply, bytes = { 0 }, 0
repeat
  local entries = redis.call('XRANGE', items, '(' .. after, last, 'COUNT', READ_AT_ONCE)
  for _, entry in ipairs(entries) do
    local fields = entry[2]
    reply[#reply + 1] = { entry[1], fields[4]:match('^%w (%S*) ') or '' }
    after, bytes = entry[1], bytes + #fields[2] + #(fields[8] or '')
  end
  if #entries < READ_AT_ONCE then reply[1] = 1 end
until reply[1] == 1 or #reply > MAX_ENTRIES or bytes >= MAX_BYTES
return reply
