-- Runs the calls while the budget lasts, and remembers what they handed out: the reply can be lost. Then the next script begins
-- with `undo`, and the items do not have to wait for the end of their leases. It also writes if all calls only read:
-- without a write, WAIT neither confirms nor waits, and all deliveries would stand still until the replicas report by themselves.

local GIVEN_TTL_MS = 300000

-- `since`: the number of the first lost reply. Consumers have what earlier ones handed out.
function run.undo(call)
  local last, items = (command('GET', given) or ''):match('^(%d+)\n(.*)$')
  if not last or tonumber(last) < call.since then return 1 end
  for line in items:gmatch('[^\n]+') do
    if line:sub(1, 1) == '!' then
      lostEndings[line] = true
    else
      local name, number, id, serial, replay, key = line:match('^(%S+) (%d+) (%S+) (%d+) (%d+) (%S*)$')
      local one = { partition = tonumber(number), id = id, serial = tonumber(serial), replay = tonumber(replay), key = key }
      one.disposition = 'release'
      run.settle({ name = name, settlements = { one } })
    end
  end
  return 1
end

local replies = {}

local function runCall(line)
  local call = cjson.decode(line)
  return run[call.kind](call)
end

for line in calls:gmatch('[^\n]+') do
  if isSpent() then break end
  spend(#line / 1024)
  local isDone, reply = pcall(runCall, line)
  if isDone then storeParts() else forgetParts() end
  replies[#replies + 1] = isDone and reply or { '!error', type(reply) == 'table' and reply.err or reply }
end
redis.pcall('SET', given, batch .. '\n' .. table.concat(handedOut, '\n'), 'PX', GIVEN_TTL_MS)

local told = {}
for name, what in pairs(news) do told[#told + 1] = { name, what } end
return { now, replies, told }
