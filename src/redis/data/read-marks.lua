#!lua flags=no-writes
-- Reads the marks of several partitions. One reply costs the instance much less than one for each.
--
-- KEYS: the counts of each partition
--
-- Returns a line for each: expired, trimmed, sealed, and 1 if it has the id of an archive.

local lines = {}
for i, counts in ipairs(KEYS) do
  local expired, trimmed, sealed, archive = unpack(redis.call('HMGET', counts, 'expired', 'trimmed', 'sealed', 'archive'))
  lines[i] = table.concat({ expired or '0-0', trimmed or '0-0', sealed or '0-0', archive and '1' or '0' }, ' ')
end
return table.concat(lines, '\n')
