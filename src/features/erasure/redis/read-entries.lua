#!lua flags=no-writes,allow-cross-slot-keys
-- Reads the log entries with some ids, of one master. It stops early when it has read enough bytes, because it blocks Redis.
--
-- ARGV:
--   1 logs  JSON: a list with the key of each log and its ids
--
-- Returns for each id that it has looked for the fields of its entry, or nil.

local logs = ARGV[1]
local MAX_BYTES = 1048576

local found, bytes = {}, 0
for _, log in ipairs(cjson.decode(logs)) do
  for _, id in ipairs(log[2]) do
    local entry = redis.call('XRANGE', log[1], id, id, 'COUNT', 1)[1]
    local fields = entry and entry[2] or false
    found[#found + 1] = fields
    if fields then bytes = bytes + #fields[2] + #(fields[6] or '') + #(fields[8] or '') end
    if bytes >= MAX_BYTES then return found end
  end
end
return found
