-- What became of finished items. Nothing is stored for an item that is done or filtered out:
--   marks    sorted set  "SORTABLE_ID TEXT": what applied to the items after SORTABLE_ID, up to the next mark. TEXT is skipped, expired,
--                        unknown, or the JSON of the filter. The instance applies that filter again when somebody asks.
--                        The field `filter` is the digest of the last mark, if that is a filter
--   endings  sorted set  "SORTABLE_ID OUTCOME" of single items that ended otherwise than their mark says
-- Both keep only the newest. The field `forgotten` is the last item whose ending was removed: up to it, marks prove nothing.
--
-- An item that is dropped while it is unread has the ending `withdrawn` until a pull passes it. A seek or an expiry passes any
-- number of items and leaves their endings, and only its mark proves that they were not delivered. The field `withdrawn` is the
-- last such item, so that later ones cost no lookup.
--
-- Exports all its top-level names.

local MAX_MARKS = 1000

local function setMark(part, after, text)
  local sortableId = sortable(after)
  spend(command('ZREMRANGEBYLEX', part.marks, '[' .. sortableId, '+') + #text / 1024)
  command('ZADD', part.marks, 0, sortableId .. ' ' .. text)
  if command('ZCARD', part.marks) > MAX_MARKS then command('ZREM', part.marks, command('ZRANGE', part.marks, 0, 0)[1]) end
  if part.filter then setField(part, 'filter', false) end
end

-- The first member of a sorted set that begins with this word.
local function memberWith(key, word)
  return command('ZRANGEBYLEX', key, '[' .. word .. ' ', '(' .. word .. '!', 'LIMIT', 0, 1)[1]
end

local function afterId(member) return member and member:match('^%S+ (.*)$') end

local function isForgotten(part, id) return not isAfter(id, command('HGET', part.state, 'forgotten') or '0-0') end

local function setEnding(part, id, outcome)
  local sortableId = sortable(id)
  command('ZREMRANGEBYLEX', part.endings, '[' .. sortableId .. ' ', '(' .. sortableId .. '!')
  command('ZADD', part.endings, 0, sortableId .. ' ' .. outcome)
  if command('ZCARD', part.endings) <= maxWaiting then return end
  local oldest = command('ZRANGE', part.endings, 0, 0)[1]
  command('ZREM', part.endings, oldest)
  if not isForgotten(part, idAt(oldest)) then setField(part, 'forgotten', idAt(oldest)) end
end

local function withdrawalOf(id) return sortable(id) .. ' withdrawn' end

local function isWithdrawn(part, id)
  local mayBe = part.withdrawn and isAfter(id, part.pos) and not isAfter(id, part.withdrawn)
  return mayBe and command('ZSCORE', part.endings, withdrawalOf(id))
end

-- The outcome of a finished item, or the filter that decided about it, or nil.
local function outcomeOf(part, id)
  if isAfter(id, part.pos) then return isWithdrawn(part, id) and 'dropped' or 'expired' end
  local sortableId = sortable(id)
  local ending = afterId(memberWith(part.endings, sortableId))
  if ending ~= 'withdrawn' and (ending or isForgotten(part, id)) then return ending end
  local mark = afterId(command('ZRANGE', part.marks, '(' .. sortableId, '-', 'BYLEX', 'REV', 'LIMIT', 0, 1)[1])
  spend(#(mark or '') / 1024)
  if ending then return (mark == 'skipped' or mark == 'expired') and 'dropped' or nil end
  return mark
end

-- The items after `pos` are new again. Removes some of their endings, and returns whether none are left.
local function removeEndingsAfter(part, pos, most)
  local endings = list('ZRANGEBYLEX', part.endings, '(' .. sortable(pos) .. '!', '+', 'LIMIT', 0, most)
  if #endings > 0 then command('ZREM', part.endings, unpack(endings)) end
  if isAfter(command('HGET', part.state, 'forgotten') or '0-0', pos) then setField(part, 'forgotten', pos) end
  return #endings < most
end
