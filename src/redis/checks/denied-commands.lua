-- Finds the commands that this user may not send for a key, without sending them.
--
-- KEYS: a key that scripts may name, so that a Redis Cluster runs this on the right master
-- ARGV: the key, then the commands
-- Replies: the denied commands

-- Newer versions of Redis check the number of arguments first.
local function is_allowed(command)
  local args = { command, ARGV[1] }
  for _ = 1, 5 do
    local is_valid, allowed = pcall(redis.acl_check_cmd, unpack(args))
    if is_valid then return allowed end
    args[#args + 1] = '0'
  end
  -- A server without this function cannot tell.
  return true
end

local denied = {}
for i = 2, #ARGV do
  if not is_allowed(ARGV[i]) then denied[#denied + 1] = ARGV[i] end
end
return denied
