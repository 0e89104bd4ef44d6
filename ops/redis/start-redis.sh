#!/bin/sh
# Starts one Redis node as soon as this cannot lose data. The Sentinels decide which node is master:
#
#   no majority of Sentinels responds    wait for them. They do not need Redis to start.
#   one Sentinel names a newer master    wait until the others know it, too
#   they name another node               start as its replica, unless that node may be empty and would delete our data
#   they name this node, it has data     start as master, unless a replica was connected until this node stopped. Then
#                                        wait until Sentinel promotes that replica, because our disk may lack the last
#                                        items.
#   the same, but a promotion has begun  wait until they name the new master
#   the same, but they lost their files  wait for an operator: see "start-as-master" below
#   they name this node, it is empty     start as master only if all known replicas respond and are empty, too (a new
#                                        set). Otherwise wait until another node is promoted.
#
# A waiting node logs the reason. Sentinel sees that it is down, and can promote another node.
#
# Sentinels that lost their volumes always name INITIAL_MASTER, and its data may be old. So a node with data trusts only
# Sentinels that know a replica or a failover, or that it already knew at its last start. If these are no majority, an
# operator must find the node with the newest data. If it is not INITIAL_MASTER, delete the files of the Sentinels and
# start them with this node as INITIAL_MASTER. Then create the file start-as-master in the directory of the node.
#
#   ANNOUNCE           address under which the Sentinels and other nodes reach this node       (required)
#   SENTINELS          all Sentinels, host:port,…                                              (required)
#   REDIS_PORT         6379
#   REDIS_BIND         addresses to listen on, as for "bind"                                   ("* -::*")
#   REDIS_DIR          directory of the data                                                   (/data)
#   REDIS_MASTER_NAME  items
#   SECRETS            directory of the role "replication", see make-secrets.sh                (required)
#   TLS                directory of ca.crt, redis.crt and redis.key; all connections use TLS   (none)
#   REDIS_KEY_PREFIX   as for the service, which can use only keys with this prefix            ("")
#   REPLICA_PRIORITY   the initial value of replica-priority: 0 until the keeper has seen the node in sync and sets 100.
#                      Without a keeper, set 100 here, or there is never a failover.           (0)
#   DURABILITY         memory: write to the disk once a second, and not before each reply      (disk)
#   REDIS_REWRITE      off: do not remove erased items from the files every day, see rewrite.sh  (on)
# Further arguments go to redis-server, and override the configuration files.
set -eu

# If all nodes are killed during a promotion, only one Sentinel may know the new master. The others learn it within 2 s. So
# wait up to so many quarters of a second.
LATER_WAITS=60

here=$(cd "$(dirname "$0")" && pwd)
# shellcheck disable=SC2034 # read by ask.sh
role=replication
# shellcheck source=/dev/null
. "$here/ask.sh"
# shellcheck source=/dev/null
. "$here/run-node.sh"
: "${SENTINELS:?start-redis: SENTINELS is not set}"
# shellcheck source=/dev/null
. "$here/views.sh"

is_known() { known_replicas | grep -qxF "$me"; }

may_delete_us() {
  has_data || return 1
  case $(ask "$master" dbsize) in
    0) return 0 ;;
    # No reply. If the Sentinels know this node, they will replace the silent master. If not, they have lost their files, and
    # the master could start empty.
    '' | *[!0-9]*) ! is_known ;;
    *) return 1 ;;
  esac
}

# help_to_take_over HOST:PORT: a Sentinel promotes no replica that lost its master more than ten times DOWN_AFTER_MS before
# the Sentinel noticed, for example because it was off or paused at that time. After these commands, the replica reports no
# such time, and keeps its data. Nothing can be saved meanwhile, because its master is this node.
help_to_take_over() {
  printf '%s\n' multi 'replicaof no one' "replicaof ${me%:*} ${me##*:}" exec | ask "$1" | grep -q '^OK' ||
    say "$1 does not allow REPLICAOF; if no Sentinel promotes it, restart it to update its permissions"
}

# Whether a Sentinel has chosen a replica to promote. It drops the flag when the failover ends or is given up.
is_promoting() {
  {
    for sentinel in $sentinels; do ask "$sentinel" sentinel replicas "$name" & done
    wait
  } | grep -qE '^[a-z_,]*slave,[a-z_,]*promoted'
}

# `compare` ignores a replica that was just promoted, and the Sentinels name it up to a second later. So ask them again: first for
# a running promotion, then for a finished one. A second master would miss writes, and no priority keeps Sentinel from choosing it.
is_being_replaced() {
  is_promoting && return
  views=$(views)
  [ "$(named_master)" != "$me" ] || [ "$(later_master "$me")" != "$later" ]
}

mkdir -p "$dir"
later_waits=0 fresher_since='' silent_since=''
if [ "${REPLICA_PRIORITY:-0}" = 0 ]; then by_keeper=yes; fi
while :; do
  # shellcheck disable=SC2034 # read by the functions of views.sh
  views=$(views)
  master=$(named_master)
  # shellcheck disable=SC2046 # one word per replica
  if [ -z "$master" ]; then
    # Nobody could promote a replica.
    fresher_since=
    wait_because "no majority of the Sentinels ($SENTINELS) names a master"
  elif later=$(later_master "$master") && [ -n "$later" ] && [ "$later_waits" -lt "$LATER_WAITS" ]; then
    later_waits=$((later_waits + 1))
    wait_because "a Sentinel names $later, and at a later epoch than those that name $master"
  elif [ "$master" != "$me" ]; then
    if ! may_delete_us; then starts_as="replica of $master"; break; fi
    wait_because "the master $master is empty or about to be, and following it would delete what is in $dir. \
If the Sentinels have lost their volumes, see start-as-master in start-redis.sh"
  elif everybody_is_empty $(known_replicas); then
    starts_as='master of a new set'
    break
  elif compared=$(compare $(known_replicas)) && fresher=$(first_of fresher) && [ -n "$fresher" ]; then
    wait_because "this node was master, but $fresher is alive and as fresh or fresher; Sentinel promotes it"
    # It may be silent for a moment later.
    silent_since=
    if has_passed "$HELP_AFTER_SECONDS" "${fresher_since:=$(date +%s)}"; then
      help_to_take_over "$fresher"
      fresher_since=
    fi
  elif ! has_data || is_stale; then
    wait_because "this node was master and its data is gone or old; Sentinel has to promote another one first. If \
all others are at replica-priority 0 it cannot: set it to 100 on the one that has the newest data"
  elif [ ! -e "$dir/start-as-master" ] && ! is_remembered "$me" "$dir/sentinels"; then
    wait_because "the Sentinels name this node but remember no replica and no failover, so its data may be old. Find \
the node with the newest data. If it is not this one, start the Sentinels from scratch, with it as INITIAL_MASTER. Then create \
the file start-as-master in its directory, here $dir"
  elif silent=$(first_of silent) && [ -n "$silent" ] && ! has_passed "$SILENT_SECONDS" "${silent_since:=$(date +%s)}"; then
    wait_because "this node was master, and $silent may have newer data, but does not answer"
  elif is_being_replaced; then
    wait_because "this node was master, and the Sentinels may be replacing it"
  else
    starts_as=master
    break
  fi
done
say "$me starts as $starts_as"

rm -f "$dir/start-as-master"
remember_sentinels "$dir/sentinels"

# backup.sh reads the comment.
lines="# Sentinels: $SENTINELS
replica-priority ${REPLICA_PRIORITY:-0}"
case $starts_as in replica*) lines="$lines
replicaof ${master%:*} ${master##*:}" ;; esac
run_node "$lines" "$@"
