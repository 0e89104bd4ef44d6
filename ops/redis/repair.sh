#!/bin/sh
# Repairs data of the first release (e2ab88c) that the second one (09824f2) has opened with another layout: it did not find
# existing items, and saved its own in other places. Stop all instances and archivers first. If it is interrupted,
# run it again.
#
#   docker compose run --rm -T operator sh /ops/redis/repair.sh >new-ids.txt
#
# Prints a line for each item whose id changes: the old id and the new one. Items that were saved twice keep the older id.
#
# SENTINELS, REDIS_MASTER_NAME, SECRETS, TLS: as for start-redis.sh, for the role "operator". Without SENTINELS, name the
# node: repair.sh HOST:PORT. REDIS_KEY_PREFIX: as for the service.
set -eu

BUCKETS_PER_CALL=64

here=$(cd "$(dirname "$0")" && pwd)
prefix=${REDIS_KEY_PREFIX:-}
fail() { printf 'repair: %s\n' "$*" >&2; exit 1; }
master=${1:-}
if [ -z "$master" ]; then
  : "${SENTINELS:?repair: name the Redis node, or set SENTINELS}"
  # shellcheck disable=SC2034 # read by ask.sh
  role=operator
  # shellcheck source=/dev/null
  . "$here/ask.sh"
  # shellcheck source=/dev/null
  . "$here/views.sh"
  find_master
  [ -n "$master" ] || fail "no majority of the Sentinels ($SENTINELS) names a master"
fi
cli() { sh "$here/cli.sh" "$master" "$@"; }

# layout_in KEY: its partitions and buckets.
layout_in() { cli hmget "$prefix$1" partitions buckets | paste -s -d ' ' -; }
right=$(layout_in meta) wrong=$(layout_in 'meta:{0}')
case $right in [0-9]*' '[0-9]*) ;; *) fail "$master has no data of the first release" ;; esac
if [ "$right" = "$wrong" ]; then echo 'repair: nothing to do' >&2; exit 0; fi
case $wrong in [0-9]*' '[0-9]*) ;; *) fail "no later version has used $master: start the instances" ;; esac

# Instances of 09824f2 save nothing while this lock exists.
[ "$(cli set "${prefix}lock:{set}" repair)" = OK ] || fail "$master accepts no writes"
instances=$(cli client list | grep -c ' name=items-commit ' || true)
if [ "$instances" -gt 0 ]; then
  cli del "${prefix}lock:{set}" >/dev/null
  fail "$instances instances are connected to $master: stop them first"
fi

script=$(cli script load "$(cat "$here/repair-layout.lua")")
# calls: looks through all buckets of the wrong layout.
calls() {
  printf '%s %s\n' "$wrong" "$right" | awk -v script="$script" -v prefix="$prefix" -v step="$BUCKETS_PER_CALL" '{
    for (p = 0; p < $1; p++) for (b = 0; b < $2; b += step)
      printf "evalsha %s 0 \"%s\" %d %d %d %d %d\n", script, prefix, $3, $4, p, b, (b + step < $2 ? b + step : $2) - 1 }'
}
changed=$(mktemp)
trap 'rm -f "$changed"' EXIT
calls | cli | grep . >"$changed" || true
cat "$changed"
if grep -qvE '^[0-9]+-[0-9]+-[0-9]+ ' "$changed"; then fail 'some calls failed, see the last lines: run this again'; fi

# In one step, or an interruption would leave two layouts.
# shellcheck disable=SC2086 # its two numbers
cli eval '
  -- Items of a later format may have moved to any partition.
  local version = 5
  for p = 0, 255 do version = math.max(version, redis.call("HGET", ARGV[1] .. "meta:{" .. p .. "}", "version") or 0) end
  for p = 0, 255 do
    local meta = ARGV[1] .. "meta:{" .. p .. "}"
    if p < tonumber(ARGV[2]) then
      redis.call("HSET", meta, "version", version, "partitions", ARGV[2], "buckets", ARGV[3], "records", "k")
    else redis.call("DEL", meta) end
  end
  return redis.call("DEL", ARGV[1] .. "lock:{set}")' 0 "$prefix" $right >/dev/null
printf 'repair: %s items have another id now; start the instances\n' "$(grep -c . "$changed" || true)" >&2
