-- Builds a reply from log entries. ids-in-lua.ts puts it into the scripts that read the log, and `entriesIn` reads the reply.
-- An entry is an element like those of XRANGE. Small entries in a row become one element, their list in JSON, because Redis
-- and ioredis take longer for the seven parts of such an entry than for its bytes.

local MAX_JOINED_BYTES = 1024
local joined = {}

-- The bytes that content and request have for a reader, and whether the entry is short text. See compression.ts.
local function sizeOf(fields)
  local content, request = fields[2], fields[8] or ''
  if content:byte(1) == 255 then return struct.unpack('>I4', content, 2) + #request, false end
  local size = #content + #request
  return size, size + #(fields[6] or '') <= MAX_JOINED_BYTES
end

local function completed(reply)
  if #joined > 0 then reply[#reply + 1], joined = cjson.encode(joined), {} end
  return reply
end

local function append(reply, entry, joins)
  local list = joins and joined or completed(reply)
  list[#list + 1] = entry
end
