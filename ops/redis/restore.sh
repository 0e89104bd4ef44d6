#!/bin/sh
# Restores a backup of backup.sh from standard input into the empty directory of a Redis node. Run it before the first start
# of a new deployment. This node must be INITIAL_MASTER, and the other nodes and the Sentinels must be empty, too.
#
#   docker compose run --rm -T --no-deps redis-1 sh /ops/redis/restore.sh <items.tar
#
# REDIS_DIR: as for start-redis.sh.
set -eu

MANIFEST=appendonly.aof.manifest

refuse() { printf 'restore: refused: %s\n' "$*" >&2; exit 1; }
dir=${REDIS_DIR:-/data}
new=$dir/restore.$$
[ ! -t 0 ] || refuse 'pass the tar file of a backup on standard input'
[ ! -e "$dir/appendonlydir" ] || refuse "$dir already has data"
trap 'rm -rf "$new"' EXIT
trap 'exit 1' INT TERM HUP
mkdir -p "$new"
# -o: the files belong to the current user.
tar -C "$new" -xof - || refuse 'the input is not a complete tar file'
manifest=$new/appendonlydir/$MANIFEST
[ -s "$manifest" ] || refuse "the backup has no $MANIFEST"
missing=$(awk '$1 == "file" { print $2 }' "$manifest" | while read -r file; do
  [ -e "$new/appendonlydir/$file" ] || printf ' %s' "$file"
done)
[ -z "$missing" ] || refuse "the backup lacks these files:$missing"
sh "$(dirname "$0")/check-format.sh" "$new"
# These are about the former files, see rewrite.sh and marks.sh.
rm -f "$dir/rewritten" "$dir/users.acl"
mv "$new/appendonlydir" "$dir/appendonlydir"
# The new Sentinels cannot confirm that this node has the newest data; see start-redis.sh.
: >"$dir/start-as-master"
printf 'restore: %s bytes in %s; this node starts as master with them\n' \
  "$(cat "$dir"/appendonlydir/*.aof "$dir"/appendonlydir/*.rdb 2>/dev/null | wc -c | tr -d ' ')" "$dir"
