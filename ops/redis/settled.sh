#!/bin/sh
# Waits until the Redis deployment is healthy, so that the next node can be stopped. All Sentinels must respond and name the same
# master. Every replica must be in sync with it, be ready for a promotion, and have its data on disk.
#
#   sh settled.sh [REPLICAS]     also waits until there are at least so many replicas
#   docker compose run --rm operator sh /ops/redis/settled.sh
#
# With REDIS_CLUSTER (some of its nodes, host:port,…), checks all shards, and that every node reports the others as healthy.
#
# After WAIT_SECONDS (300), prints what is missing, and the exit code is 1. SENTINELS, REDIS_MASTER_NAME: as for
# start-redis.sh. SECRETS: directory of the role "operator".
set -eu

# How often to say what it waits for.
REPORT_SECONDS=10

least=${1:-0}
case $least in *[!0-9]* | '') printf 'settled: "%s" is not a number of replicas\n' "$1" >&2; exit 1 ;; esac
# shellcheck disable=SC2034 # read by ask.sh
role=operator
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=/dev/null
. "$here/ask.sh"
if [ -n "${REDIS_CLUSTER:-}" ]; then
  # shellcheck source=/dev/null
  . "$here/shard.sh"
  # The script queries all nodes at the same time, and a busy machine responds late.
  # shellcheck disable=SC2034 # read by ask.sh
  ask_seconds=5
else
  : "${SENTINELS:?settled: SENTINELS is not set}"
  # shellcheck source=/dev/null
  . "$here/views.sh"
fi

one_line() { printf '%s\n' "$1" | tr '\n' ' '; }
# on_disk: whether all data is on disk; reads INFO from standard input. False while Redis rewrites its append-only file.
on_disk() { awk -F: '/^aof_rewrite_(in_progress|scheduled):/ { n++; busy += $2 } END { exit !(n == 2 && busy == 0) }'; }

# Sets $what to the first problem, or to nothing if there is none, and then $whole to what is healthy.
look() {
  if [ -n "${REDIS_CLUSTER:-}" ]; then look_at_shards "$least"; else look_at_sentinels; fi
}
look_at_sentinels() {
  views=$(views)
  master=$(named_master)
  [ -n "$master" ] || { what='no majority of the Sentinels names a master'; return; }
  # shellcheck disable=SC2154,SC2086 # set by views.sh; one word per Sentinel
  [ "$(printf '%s\n' "$views" | awk -v master="$master" '$3 == master' | wc -l)" -eq "$(printf '%s\n' $sentinels | wc -l)" ] ||
    { what="not every Sentinel answers and names $master"; return; }
  replicas=$(known_replicas)
  # shellcheck disable=SC2086 # one word per replica
  count=$(printf '%s\n' $replicas | grep -c . || true)
  [ "$count" -ge "$least" ] || { what="there are not $least replicas, only: $(one_line "$replicas")"; return; }
  ask "$master" info persistence | on_disk || { what="the master $master is silent or rewrites its file"; return; }
  for node in $replicas; do
    ask "$node" info | awk -F: -v master="$master" '
      { value[$1] = $2 }
      END { exit !(value["role"] == "slave" && value["master_host"] ":" value["master_port"] == master &&
        value["master_link_status"] == "up" && value["slave_priority"] > 0) }' ||
      { what="$node does not answer, or is not in sync with $master"; return; }
    ask "$node" info persistence | on_disk || { what="$node rewrites its file"; return; }
  done
  # Check the view of the Sentinels too, because it can be seconds old and decides a failover.
  for sentinel in $sentinels; do
    if ! sees_well "$sentinel" master 1 || ! sees_well "$sentinel" replicas "$count"; then
      what="$sentinel does not see all of them well yet"
      return
    fi
  done
  what=
  whole="$master is master, and in sync with it: $(one_line "$replicas")"
}
# sees_well SENTINEL master|replicas COUNT: whether it reports this number of nodes, all healthy.
sees_well() {
  # shellcheck disable=SC2154 # set by views.sh
  ask "$1" sentinel "$2" "$name" | awk -v count="$3" '
    NR % 2 { key = $0; next }
    key == "flags" { n++; bad += $0 != "master" && $0 != "slave" }
    key == "slave-priority" { bad += $0 == 0 } key == "master-link-status" { bad += $0 != "ok" }
    END { exit bad > 0 || n != count }'
}

end=$(($(date +%s) + ${WAIT_SECONDS:-300}))
report_at=$(($(date +%s) + REPORT_SECONDS))
while look && [ -n "$what" ]; do
  if [ "$(date +%s)" -ge "$report_at" ]; then
    printf 'settled: waiting, because %s\n' "$what" >&2
    report_at=$(($(date +%s) + REPORT_SECONDS))
  fi
  [ "$(date +%s)" -lt "$end" ] || { printf 'settled: not yet: %s\n' "$what" >&2; exit 1; }
  sleep 0.5
done
printf '%s\n' "$whole" | sed 's/^/settled: /'
