-- Compares the ids of a log. ids-in-lua.ts puts it into each script that needs it; model/log-id.ts has the same for TypeScript.

local function numbersOf(id)
  local ms, seq = id:match('(%d+)-(%d+)')
  return tonumber(ms), tonumber(seq)
end

-- The id with leading zeros, so that texts sort like ids. A missing id comes before all others.
local function sortable(id) return string.format('%015.0f-%015.0f', numbersOf(id or '0-0')) end

local function isAfter(id, other)
  if id == other then return false end
  local ms, seq = numbersOf(id or '0-0')
  local otherMs, otherSeq = numbersOf(other or '0-0')
  return ms > otherMs or ms == otherMs and seq > otherSeq
end
