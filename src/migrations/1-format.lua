#!lua flags=allow-oom
-- Raises the format of a partition. It never lowers it, because the archiver can raise it further at the same time.
--
-- KEYS:
--   1 meta  hash  of the partition, see keys.ts
--
-- ARGV:
--   1 version  the new format
--
-- Returns nothing.

local meta = KEYS[1]
local version = tonumber(ARGV[1])
-- See data-version.ts.
local RESIZING_VERSIONS = 1000

local fields = redis.call('HGETALL', meta)
for i = 1, #fields, 2 do
  local lacking = fields[i] == 'version' and version - fields[i + 1] % RESIZING_VERSIONS or 0
  if lacking > 0 then redis.call('HSET', meta, 'version', fields[i + 1] + lacking) end
end
