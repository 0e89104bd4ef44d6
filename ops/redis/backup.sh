#!/bin/sh
# Writes a backup of this Redis node to standard output, as a tar file, while the node continues to work. It contains
# every item that was acknowledged before the backup began. Run it on the host of the node, preferably of a replica:
#
#   (umask 077 && docker compose exec -T redis-2 sh /ops/redis/backup.sh >items.new) && mv items.new items.tar
#   sh backup.sh FILE      writes FILE instead, for its owner only, and replaces it only with a complete backup
#
# Refuses, and writes nothing, unless the node is the current master or a replica in sync with it. In a Redis Cluster,
# back up each shard.
#
# First makes hard links to the append-only files, which takes no time and no space. Redis only appends to the last file,
# so the beginning of it is always consistent.
#
# ANNOUNCE, SENTINELS, REDIS_PORT, REDIS_DIR, REDIS_MASTER_NAME, SECRETS, TLS: as for start-redis.sh; ANNOUNCE_PORT: as for
# start-cluster-node.sh. Without ANNOUNCE, SENTINELS or a port, those that the node started with.
# NOTE=no: does not tell the service of the backup, because it is only a part of one.
set -eu

MANIFEST=appendonly.aof.manifest
# How often to retry if Redis replaces the files meanwhile.
TRIES=20

refuse() { printf 'backup: refused: %s\n' "$*" >&2; exit 1; }
target=${1:-}
[ -n "$target" ] || [ ! -t 1 ] || refuse 'the output is a tar file: name a file, or redirect it to one'
[ ! -d "$target" ] || refuse "$target is a folder: name a file"
umask 077
: "${ANNOUNCE:=$(sed -n 's/^replica-announce-ip "*\([^"]*\)"*$/\1/p' "${REDIS_DIR:-/data}/node.conf" 2>/dev/null)}"
: "${ANNOUNCE:?backup: ANNOUNCE is not set}"
# shellcheck disable=SC2034 # read by ask.sh
role=replication
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=/dev/null
. "$here/ask.sh"
# shellcheck source=/dev/null
. "$here/shard.sh"

dir=${REDIS_DIR:-/data}
is_small() { grep -qsx small "$dir/start-as-master"; }
started_with() { sed -n "s/^$1 //p" "$dir/node.conf" 2>/dev/null || true; }
: "${REDIS_PORT:=$(started_with replica-announce-port)}" "${SENTINELS:=$(started_with '# Sentinels:')}"
me=$ANNOUNCE:${ANNOUNCE_PORT:-${REDIS_PORT:-6379}}
files=$dir/appendonlydir
copy=$dir/backup.$$
began=$(date -u +%Y-%m-%dT%H:%M:%SZ)

# Remove the links of a killed backup, which would use disk space forever.
for old in "$dir"/backup.*; do
  if is_work_folder "$old" && ! kill -0 "${old##*.}" 2>/dev/null; then rm -rf "$old"; fi
done

barred=
if is_small; then
  master=$me
elif is_cluster_node "$me"; then
  master=$(shard_master "$me")
  [ -n "$master" ] || refuse "no majority of the masters names the master of $me"
  if is_barred "$me"; then barred=yes; fi
else
  [ -n "${SENTINELS:-}" ] || refuse "$me does not answer, or SENTINELS is not set"
  # shellcheck source=/dev/null
  . "$here/views.sh"
  find_master
  [ -n "$master" ] || refuse "no majority of the Sentinels ($SENTINELS) names a master"
fi
why=$(ask_patiently "$me" info replication | awk -F: -v me="$me" -v master="$master" -v barred="$barred" '
  { value[$1] = $2 }
  END {
    if (value["role"] == "") print "it does not answer"
    else if (value["role"] == "master") { if (me != master) print "it takes itself for the master, and that is " master }
    else if (value["master_host"] ":" value["master_port"] != master) print "it does not follow the master " master
    else if (value["master_link_status"] != "up") print "it has no connection to the master " master
    else if (value["slave_priority"] == 0) print "it is at replica-priority 0: not in sync, or there is no keeper"
    else if (barred) print "it has cluster-replica-no-failover yes: it is not in sync, or no keeper is running"
  }')
[ -z "$why" ] || refuse "$me: $why"

# A master that has held a level of the fence, and has no open one, may lack items. It also has none for a moment between two.
lacks_level() {
  case $(ask_patiently "$me" acl users) in *fence/open/*) return 1 ;; *fence/holds/*) ;; *) return 1 ;; esac
}
looks=30
while [ "$me" = "$master" ] && lacks_level; do
  looks=$((looks - 1))
  [ "$looks" -gt 0 ] || refuse "$me: no keeper has found that this master has all items; start the keepers and the other nodes"
  sleep 0.5
done

# After a full copy from the master, the files are outdated until Redis has rewritten them.
is_stale() { [ -e "$files/temp-appendonly.aof.incr" ]; }
link_all() {
  rm -rf "$copy"
  mkdir -p "$copy/appendonlydir"
  # Leave out files that Redis is about to delete.
  grep -v ' type h' "$files/$MANIFEST" >"$copy/appendonlydir/$MANIFEST" || return 1
  awk '$1 == "file" { print $2 }' "$copy/appendonlydir/$MANIFEST" >"$copy/names"
  while read -r file; do ln "$files/$file" "$copy/appendonlydir/$file" || return 1; done <"$copy/names"
  ! is_stale
}
# For rewrite.sh, which deletes the links of a killed backup. A process id would not do: this can run in another container.
while sleep 5 && kill -0 "$$"; do touch -c "$copy"; done >/dev/null 2>&1 &
toucher=$!
trap 'kill "$toucher" 2>/dev/null || true; rm -rf "$copy"; [ -z "$target" ] || rm -f "$target.$$.new"' EXIT
trap 'exit 1' INT TERM HUP
tries=$TRIES
while is_stale || ! link_all 2>/dev/null; do
  tries=$((tries - 1))
  [ "$tries" -gt 0 ] || refuse "$files is incomplete, because the node is copying the data of its master"
  sleep 0.5
done

# tar ends with 1 if a file grew, which is fine, but also if one was removed.
pack() {
  tar -C "$copy" -cf - appendonlydir 2>/dev/null || [ $? -eq 1 ] || { echo 'backup: tar failed' >&2; exit 1; }
  [ -e "$copy/names" ] || { echo 'backup: failed, because it was paused, and the node has deleted its files. Run it again' >&2; exit 1; }
}
if [ -z "$target" ]; then
  pack
else
  pack >"$target.$$.new"
  # The tar of macOS also exits with code 1 on a full disk.
  tar -tf "$target.$$.new" >/dev/null || refuse "$target could not be written completely"
  sync "$target.$$.new" 2>/dev/null || sync
  mv -f "$target.$$.new" "$target"
fi
[ "${NOTE:-}" = no ] || sh "$here/note.sh" backup "$(date +%s)" "$master" || true
printf 'backup: %s, %s; contains all items that were acknowledged before %s\n' "$me" \
  "$(if [ "$me" = "$master" ]; then echo master; else echo "replica of $master"; fi)" "$began" >&2
