#!/bin/sh
# Turns the fence off at every node that responds, until that node restarts. Then any master can overwrite it. Only for a rollback
# to a release without the fence, or when most nodes are lost for good (docs/runbook.md#no-master-is-promoted).
#
#   docker compose run --rm operator sh /ops/redis/lift-fence.sh
#
# Names the nodes that do not respond, and then exits with 1. SENTINELS and REDIS_MASTER_NAME, or REDIS_CLUSTER: as for
# settled.sh. SECRETS: directory of the role "operator".
set -eu

# shellcheck disable=SC2034 # read by ask.sh
role=operator
# A rollback sends this file to the shell of an older release.
here=${OPS_REDIS:-$(cd "$(dirname "$0")" && pwd)}
# shellcheck source=/dev/null
. "$here/ask.sh"
# shellcheck disable=SC2034 # read by ask.sh
ask_seconds=5

if [ -n "${REDIS_CLUSTER:-}" ]; then
  nodes=$(for node in $(printf %s "$REDIS_CLUSTER" | tr , ' '); do ask "$node" cluster nodes; done |
    awk '$3 !~ /handshake|noaddr/ { sub(/@.*/, "", $2); print $2 }' | sort -u)
else
  : "${SENTINELS:?lift-fence: SENTINELS is not set}"
  # shellcheck source=/dev/null
  . "$here/views.sh"
  find_master
  # shellcheck disable=SC2154 # set by views.sh
  nodes=$({ echo "$master" && known_replicas; } | sort -u)
fi
[ -n "$nodes" ] || { echo 'lift-fence: nobody names a Redis node' >&2; exit 1; }

# First at all nodes, so that no keeper raises a level meanwhile.
for node in $nodes; do ask "$node" acl deluser fencer >/dev/null; done
status=0
for node in $nodes; do
  users=$(ask "$node" acl users)
  login=$(ask "$node" config get masterauth | sed -E '1d; s,/level/[[:alnum:]]+/[0-9]+$,,')
  case $users in *replication*) ;; *) login='' ;; esac
  # Without its version, the node counts as changed, and "./items apply" restarts it.
  if [ -n "$login" ] && ! {
    printf 'config set masteruser replication masterauth %s\n' "$(quoted "$login")"
    if printf '%s\n' "$users" | grep -qx follower; then printf '%s\n' "$users" | sed -nE 's/^(fence|version-)/acl deluser &/p'; fi
    echo 'acl save'
  } | ask "$node" | awk '!/^(OK|0|1)$/ { bad = 1 } END { exit !(bad || NR == 0) }'; then
    echo "lift-fence: $node has no fence"
  else
    echo "lift-fence: $node does not respond, or rejects the change" >&2
    status=1
  fi
done
exit "$status"
