-- The clock of the scripts. ids-in-lua.ts puts it into each one that needs it.

-- The server of the simulation refuses TIME, and has its virtual time in a key. Any other refusal stays an error.
local function serverMs()
  local isRead, time = pcall(function() return redis.call('TIME') end)
  if not isRead then
    local simulated = redis.pcall('GET', 'simulated-ms')
    if type(simulated) == 'string' then return tonumber(simulated) end
    time = redis.call('TIME')
  end
  return time[1] * 1000 + math.floor(time[2] / 1000)
end
