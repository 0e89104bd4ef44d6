#!lua flags=allow-oom,allow-cross-slot-keys
-- Tries what saves need, and changes nothing. Like save-items.lua, it declares no keys and uses those of several slots.
--
-- ARGV, names of keys:
--   1 items   stream  a log
--   2 index   hash    in another partition
--   3 counts  hash
--   4 lock    string  does not exist
--
-- Returns nothing, or an error that names the refused command.

local items, index, counts, lock = ARGV[1], ARGV[2], ARGV[3], ARGV[4]

-- Each write has a wrong argument. If Redis complains of that, it has allowed the command.
local TRIALS = {
  { command = { 'TIME' } },
  { command = { 'HGET', index, '' } },
  { command = { 'XRANGE', items, '0-1', '0-1' } },
  { command = { 'GET', lock } },
  { command = { 'MGET', lock } },
  { command = { 'EXISTS', lock } },
  { command = { 'DEL', lock } },
  { command = { 'XADD', items, '0-0', 'c', '' }, complaint = 'must be greater' },
  { command = { 'HSET', index, 'a', 'b', 'c' }, complaint = 'number of arg' },
  { command = { 'HINCRBY', counts, 'saved', 'x' }, complaint = 'not an integer' },
  { command = { 'SET', lock, '', 'PX', '0' }, complaint = 'invalid expire' },
}

struct.unpack('>B', '\1')
for _, trial in ipairs(TRIALS) do
  local reply = redis.pcall(unpack(trial.command))
  local problem = type(reply) == 'table' and reply.err
  local isExpected = problem and trial.complaint and problem:find(trial.complaint, 1, true)
  if problem and not isExpected then return redis.error_reply(problem .. ' (' .. trial.command[1] .. ')') end
end
