#!/bin/sh
# Starts one node of a Redis Cluster. The fence keeps it from overwriting newer data, and from being overwritten with older data
# (docs/internals/architecture.md#the-fence). A node that was master of slots, according to its nodes.conf, starts as a replica if another node
# has its slots now. If its data is gone, it waits until the cluster has promoted a replica, because Redis does not replace a
# master while any node responds at its address. join-cluster.sh joins new nodes to a cluster.
#
#   ANNOUNCE            IP address under which the others reach this node          (required)
#   REDIS_CLUSTER       some nodes of the cluster, host:port,…                     (required)
#   ANNOUNCE_PORT       port under which the others reach this node, if a container publishes it there. That port + 10000
#                       is for the other nodes of the cluster.                     (REDIS_PORT)
#   REDIS_BUS_PORT      port for the other nodes of the cluster                    (REDIS_PORT + 10000)
#   DOWN_AFTER_MS       a node that is silent for so long counts as down           (2000)
#   REPLICA_NO_FAILOVER the initial value of cluster-replica-no-failover: "yes" until the keeper sets "no". Without a keeper,
#                       set "no" here. That turns the fence off, and two faults can lose items.  (yes)
#   REDIS_PORT, REDIS_BIND, REDIS_DIR, SECRETS, TLS, REDIS_KEY_PREFIX, DURABILITY, REDIS_REWRITE  as for start-redis.sh
# Further arguments go to redis-server, and override the configuration files.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
# shellcheck disable=SC2034 # read by ask.sh
role=replication
# shellcheck source=/dev/null
. "$here/ask.sh"
# shellcheck source=/dev/null
. "$here/run-node.sh"

: "${REDIS_CLUSTER:?start-cluster-node: REDIS_CLUSTER is not set}"

# nodes.conf has the lines of CLUSTER NODES: id, address, flags, id of the master, ping, pong, epoch, link, slots…
mkdir -p "$dir"
[ -e "$dir/nodes.conf" ] || : >"$dir/nodes.conf"
was_master_of_slots() { awk '$3 ~ /^myself,master/ && $9 ~ /^[0-9]/ { found = 1 } END { exit !found }' "$dir/nodes.conf"; }
others() {
  {
    printf '%s\n' "$REDIS_CLUSTER" | tr , '\n'
    awk '$1 != "vars" && $3 !~ /noaddr|handshake/ { sub(/@.*/, "", $2); print $2 }' "$dir/nodes.conf"
  } | sort -u | grep -vxF "$me"
}
our_replicas() {
  awk '$3 ~ /^myself/ { id = $1 } { sub(/@.*/, "", $2); address[$4] = address[$4] " " $2 } END { print address[id] }' \
    "$dir/nodes.conf"
}

# The node that has replaced this one, on a line for each other node that knows of it.
successors() {
  for node in $(others); do
    {
      view=$(ask "$node" cluster nodes | awk '
        # Calls the slots of a line slots[1] to slots[count].
        function read_slots(  i, n, range, slot) {
          count = 0
          for (i = 9; i <= NF; i++) if ($i ~ /^[0-9]/) {
            n = split($i, range, "-")
            for (slot = range[1] + 0; slot <= range[n] + 0; slot++) slots[++count] = slot
          }
        }
        FNR == NR {
          followed[$1] = $4
          if ($3 ~ /^myself/) { id = $1; epoch = $7; read_slots(); while (count) mine[slots[count--]] }
          next
        }
        # If we still have slots in this view, a missing one was only moved.
        $1 == id { if ($9 ~ /^[0-9]/) ours = 1; next }
        $7 >= epoch {
          sub(/@.*/, "", $2)
          for (read_slots(); count; count--) if (slots[count] in mine) {
            if (followed[$1] == id) successor = $2
            else if ($7 > epoch) owner = $2
          }
        }
        END { print (successor ? successor : ours ? "" : owner) }' "$dir/nodes.conf" -)
      [ -z "$view" ] || printf '%s\n' "$view"
    } &
  done
  wait
}

# follow HOST:PORT: if this was a replica of this node, makes this node its replica. Redis does so only if that master has
# exactly our slots, and not after partitions have moved. Until then, we could claim a slot whose move was interrupted.
follow() {
  awk -v master="$1" '
    { address = $2; sub(/@.*/, "", address) }
    FNR == NR { if ($3 ~ /^myself/) me = $1; if (address == master) { id = $1; followed = $4 } next }
    followed == me && $1 == me { sub(/master/, "slave", $3); $4 = id; NF = 8 }
    followed == me && $1 == id { sub(/slave/, "master", $3); $4 = "-" }
    { print }' "$dir/nodes.conf" "$dir/nodes.conf" >"$dir/nodes.conf.new"
  mv "$dir/nodes.conf.new" "$dir/nodes.conf"
}

# Whether any node reports a master with slots at our address.
is_missed() {
  for node in $(others); do ask "$node" cluster nodes; done |
    awk -v me="$me" '{ sub(/@.*/, "", $2) } $2 == me && $9 ~ /^[0-9]/ { found = 1 } END { exit !found }'
}

# Whether any node lists our address, and may have a level.
is_known() {
  for node in $(others); do
    if ask "$node" cluster nodes | grep -qF " $me@" && may_have_level "$node"; then return 0; fi
  done
  return 1
}

while [ ! -s "$dir/nodes.conf" ] && is_missed; do
  wait_because "this node was master and its disk is empty; another one has to be promoted first"
done
starts_as='it was'
while was_master_of_slots; do
  # shellcheck disable=SC2034 # read by ask.sh
  # Patiently, because as a master it would delete the keys of each slot that it loses.
  owner=$(ask_seconds=5 && successors | sed -n 1p)
  if [ -n "$owner" ]; then follow "$owner"; starts_as="replica of $owner"; break; fi
  # shellcheck disable=SC2046 # one word per replica
  if { has_data && ! is_stale; } || everybody_is_empty $(our_replicas); then
    starts_as=master
    break
  else
    wait_because "this node was master and its data is gone or old; another one has to be promoted first"
  fi
done
say "$me starts as $starts_as"
# With keepers, a replica that may be promoted has all data, however long its master is gone. Otherwise 10 keeps most old ones
# from being promoted.
# shellcheck disable=SC2034 # read by run_node
if [ "${REPLICA_NO_FAILOVER:-yes}" = yes ]; then validity=0 has_fence=yes; else validity=10; fi
# shellcheck disable=SC2034 # read by run_node
if [ ! -s "$dir/nodes.conf" ] && is_blank && is_known; then was_member=yes; fi

# An IP address, because ROLE and CLUSTER NODES must show the same address of a node.
run_node "cluster-enabled yes
hz 10
cluster-config-file nodes.conf
cluster-announce-ip $ANNOUNCE
cluster-port ${REDIS_BUS_PORT:-0}
${ANNOUNCE_PORT:+cluster-announce-${TLS:+tls-}port $ANNOUNCE_PORT
cluster-announce-bus-port $((ANNOUNCE_PORT + 10000))}
${TLS:+tls-cluster yes}
cluster-node-timeout ${DOWN_AFTER_MS:-2000}
# One shard without a master must not stop the others.
cluster-require-full-coverage no
# A replica stays with its shard.
cluster-allow-replica-migration no
cluster-replica-no-failover ${REPLICA_NO_FAILOVER:-yes}
cluster-replica-validity-factor $validity
# A master notices a lost replica in time.
repl-ping-replica-period 1
repl-timeout 10" "$@"
