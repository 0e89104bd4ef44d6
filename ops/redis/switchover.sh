#!/bin/sh
# shellcheck disable=SC2154 # name and sentinels are set by views.sh
# Makes a replica the master, for example before maintenance of the master's host. Refuses, and changes nothing, unless all
# nodes are healthy. No item is lost; saves wait for about a second.
#
#   sh switchover.sh [HOST:PORT]     the replica, with the address that Sentinel shows; by default the first one
#   docker compose run --rm operator sh /ops/redis/switchover.sh
#
# SENTINELS, REDIS_MASTER_NAME: as for start-redis.sh. SECRETS: directory of the role "operator".
#
# After SENTINEL FAILOVER alone, the deployment needs 11 s: the former master keeps accepting writes until the Sentinels demote
# it, and then needs a full copy. So this script pauses its writes first, and demotes it as soon as a majority names the
# new master.
set -eu

# Start the failover this long after the leading Sentinel queried the replica. During a failover it queries every second
# (INFO, see sentinel.c), and it promotes the replica 100 to 300 ms after the command. So the next query already shows the
# promotion. After a later start, only the second query does, and saves wait for 2 s instead of 0.9 s.
LOOKED_MS=300
# The longest pause of writes, even if this script is killed. The pause also blocks the messages of the Sentinels at the old
# master. After a longer pause, they would report it as down and promote a second replica (this has happened).
HOLD_MS=2500
# How long to wait for the right moment, which may never come on a busy machine.
LOOK_SECONDS=60

say() { printf 'switchover: %s\n' "$*"; }
refuse() { say "refused: $*" >&2; exit 1; }
give_up() { say "$*" >&2; exit 1; }
: "${SENTINELS:?switchover: SENTINELS is not set}"
# shellcheck disable=SC2034 # read by ask.sh
role=operator
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=/dev/null
. "$here/ask.sh"
# shellcheck source=/dev/null
. "$here/views.sh"

# now_ms: the clock of the node $target, because not every `date` supports milliseconds.
now_ms() { ask "$target" time | awk 'NR == 1 { s = $0 } NR == 2 { printf "%.0f", s * 1000 + $0 / 1000 }'; }
# flags SENTINEL: the state of the master in its view, such as "master" or "master,s_down".
flags() { ask_patiently "$1" sentinel master "$name" | awk 'NR % 2 { key = $0; next } key == "flags"'; }
# A Sentinel that was paused for 2 s, as on a busy machine, accepts commands for 30 s without acting on them (TILT mode).
trusts_its_clock() { ask_patiently "$1" info sentinel | grep -q '^sentinel_tilt:0'; }
# A line for each replica that the Sentinel $lead knows: host:port, flags, link, priority, milliseconds since its last query.
replicas() {
  ask_patiently "$lead" sentinel replicas "$name" | awk '
    NR % 2 { key = $0; next } key == "name" { n++ } { v[n, key] = $0 }
    END { for (i = 1; i <= n; i++) print v[i, "ip"] ":" v[i, "port"], v[i, "flags"], v[i, "master-link-status"],
      v[i, "slave-priority"], v[i, "info-refresh"] }'
}
# wait_until TRIES COMMAND…: repeats the command every 20 ms until it succeeds. Fails after so many tries.
wait_until() {
  tries=$1
  shift
  while ! "$@"; do
    tries=$((tries - 1))
    [ "$tries" -gt 0 ] || return 1
    sleep 0.02
  done
}
offset_of() { ask_patiently "$1" role | awk 'NR == 1 && $0 != "master" { exit } NR == 2'; }
# have_all MASTER OFFSET NODE…: whether these nodes are replicas of MASTER and have its data up to OFFSET. Queries the nodes
# themselves, because the master's knowledge of them is up to a second old.
have_all() {
  leader=$1 needed=$2
  shift 2
  for node in "$@"; do
    ask "$node" role | awk -v leader="$leader" -v needed="$needed" '{ line[NR] = $0 }
      END { exit !(line[1] == "slave" && line[2] ":" line[3] == leader && line[4] == "connected" &&
        needed ~ /^[0-9]+$/ && line[5] + 0 >= needed + 0) }' || return 1
  done
}
is_master() { [ -n "$(offset_of "$1")" ]; }
is_named() { views=$(views); [ "$(named_master)" = "$1" ]; }
is_over() { [ "$(flags "$lead")" = master ]; }
follow() {
  # Disconnect the clients, so that they connect to the new master immediately, and the paused writes do not run here.
  printf '%s\n' "replicaof ${target%:*} ${target##*:}" 'client kill type normal' 'client unpause' |
    ask "$1" >/dev/null
}

# --- check that all nodes are healthy ---

find_master
[ -n "$master" ] || refuse "no majority of the Sentinels ($SENTINELS) names a master"
[ "${1:-}" != "$master" ] || { say "$master is already the master"; exit 0; }
lead=
for sentinel in $sentinels; do
  case $(flags "$sentinel") in
    master) if [ -z "$lead" ] && trusts_its_clock "$sentinel"; then lead=$sentinel; fi ;;
    '') ;;
    *failover_in_progress*) refuse "$sentinel has a failover in progress" ;;
    *) refuse "$sentinel reports the master $master as down or disconnected" ;;
  esac
done
[ -n "$lead" ] || refuse 'every Sentinel was paused recently and does nothing for 30 s (TILT mode): run this again after that'
others=$(printf '%s\n' "$views" | awk -v master="$master" '$3 != "" && $3 != master { print $3 }')
[ -z "$others" ] || refuse "a Sentinel names another master: $others"
case $(ask_patiently "$lead" sentinel ckquorum "$name") in OK*) ;; *) refuse "$lead cannot reach a majority" ;; esac
offset=$(offset_of "$master")
[ -n "$offset" ] || refuse "$master does not report that it is master"
nodes=$(replicas | cut -d ' ' -f 1)
[ -n "$nodes" ] || refuse "$lead knows no replica"
target=${1:-$(printf '%s\n' "$nodes" | head -n 1)}
# shellcheck disable=SC2086 # one word per node, here and below
printf '%s\n' "$nodes" | grep -qxF "$target" || refuse "$target is not a replica of $master. These are:" $nodes
replicas | while read -r node flags link priority _; do
  [ "$flags" = slave ] || refuse "$lead reports the replica $node as $flags"
  [ "$link" = ok ] || refuse "$lead reports that $node is not connected to its master"
  [ "$priority" -gt 0 ] || refuse "$lead saw $node at replica-priority 0: it was not in sync, or no keeper is running"
  # The data of Sentinel can be 30 s old.
  ask_patiently "$node" info replication | grep -q '^slave_priority:[1-9]' || refuse "$node does not respond, or has priority 0"
done
# shellcheck disable=SC2086
wait_until 60 have_all "$master" "$offset" $nodes || refuse "not every replica is in sync with $master"

# --- make Sentinel choose $target, because it prefers the lowest priority ---

priority=$(ask_patiently "$target" config get replica-priority | tail -n 1)
held=
# Undo all changes at any exit.
clean_up() {
  ask "$target" config set replica-priority "$priority" >/dev/null
  if [ -n "$held" ]; then ask "$master" client unpause >/dev/null; fi
}
trap clean_up EXIT
trap 'exit 1' INT TERM
has_looked() {
  # Repeat it, because the keeper can change the priority meanwhile. Never replace the keeper's 0.
  [ "$(ask "$target" config get replica-priority | tail -n 1)" != 0 ] || refuse "$target has fallen behind"
  ask "$target" config set replica-priority 1 >/dev/null
  offset=$(offset_of "$master")
  # shellcheck disable=SC2046 # the fields of one line
  set -- $(replicas | awk -v node="$target" '$1 == node')
  # On a busy machine, the Sentinels may start their own failover meanwhile.
  if [ "$#" -eq 0 ]; then
    views=$(views)
    now=$(named_master)
    [ "${now:-$master}" = "$master" ] || refuse "$now became master meanwhile"
  fi
  [ "$(date +%s)" -lt "$deadline" ] || refuse "$lead was not seen looking at $target for $LOOK_SECONDS s; is the machine too busy?"
  if [ "${4:-}" != 1 ] || [ "$5" -gt "$LOOKED_MS" ]; then return 1; fi
  sleep "$(printf '0.%03d' $((LOOKED_MS - $5)))"
}
say "from $master to $target, as soon as $lead has looked at it (every second with a keeper, else every 10 s)"

# --- switch over ---

deadline=$(($(date +%s) + LOOK_SECONDS))
while :; do
  wait_until 5000 has_looked || refuse "$lead was not seen looking at $target"
  # Check again, because time has passed. On a busy machine, a replica can lag for a moment.
  # shellcheck disable=SC2086
  if have_all "$master" "${offset:-none}" $nodes; then break; fi
  [ "$(date +%s)" -lt "$deadline" ] || refuse "not every replica is in sync with $master any more"
done
start_ms=$(now_ms)
held=yes
# No need to wait for the replica: an item that it lacks at its promotion was never acknowledged.
ask "$master" client pause "$HOLD_MS" write >/dev/null
answer=$(ask "$lead" sentinel failover "$name")
# Without a reply, the command may still have worked. The next checks show it.
case $answer in OK | '') ;; *) refuse "$lead: $answer" ;; esac
# Change neither node before the Sentinels have completed the promotion.
wait_until 250 is_named "$target" || give_up "no majority names $target yet; the Sentinels go on by themselves"
wait_until 50 is_master "$target" || give_up "$target does not say that it is master; the Sentinels go on by themselves"
held=
for node in $master $nodes; do if [ "$node" != "$target" ]; then follow "$node" & fi; done
wait
rest=$(printf '%s\n' "$master" "$nodes" | grep -vxF "$target")
offset=$(offset_of "$target")
is_followed() {
  # shellcheck disable=SC2086
  ! have_all "$target" "$offset" $rest || return 0
  is_master "$target" || give_up "$target is no longer master; the Sentinels go on by themselves"
  return 1
}
wait_until 1500 is_followed || give_up "$target is master, but not all follow it"
end_ms=$(now_ms)
say "$target is master; for $((end_ms - start_ms)) ms there was no writable master with all replicas in sync"
wait_until 1000 is_over || say "$lead still has its failover in progress" >&2
