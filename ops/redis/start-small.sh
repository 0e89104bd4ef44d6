#!/bin/sh
# Starts the only Redis node of the small deployment. It writes to the disk before each reply, see docs/install.md.
#
#   REDIS_MAXMEMORY    as for "maxmemory"                                                      (128mb)
#
# ANNOUNCE, REDIS_PORT, REDIS_BIND, REDIS_DIR, SECRETS, TLS, REDIS_KEY_PREFIX, REDIS_REWRITE and further arguments: as for
# start-redis.sh.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
# shellcheck disable=SC2034 # read by ask.sh
role=replication
# shellcheck source=/dev/null
. "$here/ask.sh"
# shellcheck source=/dev/null
. "$here/run-node.sh"

refuse() { say "refused: $*" >&2; exit 1; }

memory=${REDIS_MAXMEMORY:-128mb}
printf '%s\n' "$memory" | grep -qiE '^[1-9][0-9]{0,5}[mg]b$' ||
  refuse "REDIS_MAXMEMORY must be a size such as 256mb or 1gb, not \"$memory\""

# Another node of a Sentinel deployment can have newer items, and its Sentinels would later delete what is saved here.
# shellcheck disable=SC2154 # set by run-node.sh
if [ -e "$dir/sentinels" ] || { has_data && [ ! -e "$dir/start-as-master" ]; }; then
  refuse "$dir belongs to a deployment with several nodes. Start that deployment, or restore a backup of it into an empty directory (docs/install.md)"
fi

# With this file, start-redis.sh makes the node the master of a new deployment, and then removes it. Its text marks the small deployment.
mkdir -p "$dir"
if ! grep -qsx small "$dir/start-as-master"; then
  echo small >"$dir/start-as-master"
  sync "$dir/start-as-master" "$dir" 2>/dev/null || sync
fi

# Redis writes the file before it sends the replies of a turn, and ends if the disk rejects it.
# shellcheck disable=SC2034 # read by run_node
syncs_itself=yes
say "the only node starts with $memory"
run_node "maxmemory $memory" "$@"
