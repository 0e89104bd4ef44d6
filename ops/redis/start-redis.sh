#!/bin/sh
# Starts one Redis node in the role that the Sentinels give it. The fence keeps it from overwriting newer data, and from being
# overwritten with older data (docs/internals/architecture.md#the-fence). It waits, and logs why, only in these cases:
#
#   no majority of Sentinels responds    they do not need Redis to start
#   they name this node, it is empty     unless all known replicas are empty, too. Sentinel then promotes another node.
#   it is empty, the master is silent    only if they do not list this node, and have had a failover. That master may count on it.
#
# A node with data that holds no level yet has no fence. So it also waits in these cases:
#
#   they name a node that may be empty   following it would delete our data
#   they name this node, and have lost   they always name INITIAL_MASTER then. An operator must confirm that it has the newest
#   their files                          data, with the file start-as-master in its directory (docs/runbook.md).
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
#   REPLICA_PRIORITY   the initial value of replica-priority: 0 until the keeper sets 100. Without a keeper,
#                      set 100 here. That turns the fence off, and two faults can lose items.  (0)
#   DURABILITY         memory: write to the disk once a second, and not before each reply      (disk)
#   REDIS_REWRITE      off: do not remove erased items from the files every day, see rewrite.sh  (on)
# Further arguments go to redis-server, and override the configuration files.
set -eu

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

# Sets $was_member if this node has lost its disk. Fails if that cannot be known yet.
look_for_own_past() {
  is_blank || return 0
  if is_known; then
    if may_have_level "$master"; then was_member=yes; fi
    return 0
  fi
  # Sentinels forget nodes, but the marks of a level name its voters.
  users=$(ask "$master" acl users)
  [ -n "$users" ] || ! has_failed_over || return 1
  users="$users/$(for node in $(known_replicas); do ask "$node" acl users; done)"
  # shellcheck disable=SC2034 # read by run_node
  if printf '%s\n' "$users" | tr '/,' '\n\n' | grep -qxF "$me"; then was_member=yes; fi
}

may_delete_us() {
  has_data && ! holds_level || return 1
  case $(ask "$master" dbsize) in
    0) return 0 ;;
    # No reply. If the Sentinels know this node, they will replace the silent master. If not, they have lost their files, and
    # the master could start empty.
    '' | *[!0-9]*) ! is_known ;;
    *) return 1 ;;
  esac
}

mkdir -p "$dir"
# shellcheck disable=SC2034 # read by run_node
if [ "${REPLICA_PRIORITY:-0}" = 0 ]; then has_fence=yes; fi
while :; do
  # shellcheck disable=SC2034 # read by the functions of views.sh
  views=$(views)
  master=$(named_master)
  # shellcheck disable=SC2046 # one word per replica
  if [ -z "$master" ]; then
    wait_because "no majority of the Sentinels ($SENTINELS) names a master"
  elif [ "$master" != "$me" ]; then
    if may_delete_us; then
      wait_because "the master $master is empty or about to be, and following it would delete what is in $dir. \
If the Sentinels have lost their volumes, see docs/runbook.md#no-master-is-promoted"
    elif look_for_own_past; then
      starts_as="replica of $master"
      break
    else
      wait_because "this node is empty, and the master $master does not say whether it is new"
    fi
  elif everybody_is_empty $(known_replicas); then
    starts_as='master of a new set'
    break
  elif ! has_data || is_stale; then
    wait_because "this node was master and its data is gone or old; Sentinel has to promote another one first"
  elif ! holds_level && [ ! -e "$dir/start-as-master" ] && ! is_remembered "$me" "$dir/sentinels"; then
    wait_because "the Sentinels name this node but remember no replica and no failover, so its data may be old. Find \
the node with the newest data. If it is not this one, start the Sentinels from scratch, with it as INITIAL_MASTER. Then create \
the file start-as-master in its directory, here $dir"
  else
    starts_as=master
    break
  fi
done
say "$me starts as $starts_as"

remember_sentinels "$dir/sentinels"

# backup.sh reads the comment.
lines="# Sentinels: $SENTINELS
replica-priority ${REPLICA_PRIORITY:-0}"
case $starts_as in replica*) lines="$lines
replicaof ${master%:*} ${master##*:}" ;; esac
run_node "$lines" "$@"
