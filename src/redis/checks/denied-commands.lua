#!lua flags=no-writes
-- Finds the commands that this user may not send, without sending them. It names no key, so every node runs it, also a
-- replica and one that is full.
--
-- ARGV:
--   1 json  a list of calls. Each has the command and its arguments up to the last key
--
-- Returns the positions of the denied calls, from 0.

local json = ARGV[1]

-- Newer versions of Redis check the number of arguments first.
local function isAllowed(call)
  for _ = 1, 5 do
    local isValid, reply = pcall(redis.acl_check_cmd, unpack(call))
    if isValid then return reply end
    -- The command was renamed or removed.
    if tostring(type(reply) == 'table' and reply.err or reply):find('Invalid command') then return false end
    call[#call + 1] = '0'
  end
  -- A server without this function cannot tell.
  return true
end

local denied = {}
for i, call in ipairs(cjson.decode(json)) do
  if not isAllowed(call) then denied[#denied + 1] = i - 1 end
end
return denied
