#!/bin/sh
# Removes erased items and expired contents from the files of a running Redis node, and reports that for the receipt of an
# erasure. See docs/erasure.md.
#
#   sh rewrite.sh beside PID   rewrites the append-only file every 20 to 23 hours, until this server ends. run-node.sh starts it
#   sh rewrite.sh request      asks all nodes of the deployment to do it now. Run it on the host of any node
#
# The report is the field "rewritten:NODE" of meta:{0}: what was erased before that time, in milliseconds, is in no file here.
#
# ANNOUNCE, SENTINELS, REDIS_REWRITE and the others: as for the script that starts the node.
# REWRITE_LOOK_SECONDS: how often it looks for a request, and for a copy to delete (10).
set -u

LOOK_SECONDS=${REWRITE_LOOK_SECONDS:-10}
SOONEST_SECONDS=$((20 * 3600))
LATEST_SECONDS=$((23 * 3600))
TURN_MS=30000
# For a replica to catch up, and for each later step.
SYNC_SECONDS=30
STEP_SECONDS=1800
# Beside twice the data, for what is saved meanwhile.
SPARE_KB=65536

here=$(cd "$(dirname "$0")" && pwd)
# shellcheck disable=SC2034 # read by ask.sh
role=replication
if [ -z "${ANNOUNCE:-}" ]; then
  # After a failover, Redis has rewritten this file, and quoted the address.
  started_with() { sed -n "s/^replica-announce-$1 //p" "${REDIS_DIR:-/data}/node.conf" | tr -d '"'; }
  ANNOUNCE=$(started_with ip) REDIS_BIND=$(started_with ip)
  # shellcheck disable=SC2034 # read by run-node.sh
  REDIS_PORT=$(started_with port)
fi
for part in ask run-node shard; do
  # shellcheck source=/dev/null
  . "$here/$part.sh"
done
# shellcheck disable=SC2034 # read by ask.sh
ask_seconds=5
# shellcheck disable=SC2154 # set by run-node.sh
files=$dir/appendonlydir self=$me name_here=$me
# Not every network lets a container reach its own public address.
# shellcheck disable=SC2154
[ -n "${REDIS_BIND:-}" ] || self=127.0.0.1:$port
if grep -qsx small "$dir/start-as-master"; then name_here=small; fi
meta=${REDIS_KEY_PREFIX:-}'meta:{0}'
notes_script=$(cat "$here/rewrite-notes.lua")

fail() { say "$*" >&2; exit 1; }
# field INFO NAME
field() { printf '%s\n' "$1" | sed -n "s/^$2://p"; }
is_number() { case $1 in '' | *[!0-9]*) return 1 ;; esac; }
is_alive() { kill -0 "$server" 2>/dev/null; }
followed() { ask "$self" info replication | sed -nE 's/^master_(host|port)://p' | paste -sd : -; }

# at_meta COMMAND…: sets $reply. Asks this node, then its master, or in a Redis Cluster the master that has the key.
at_meta() {
  node=$self
  for _ in 1 2 3; do
    reply=$(ask "$node" "$@")
    case $reply in
      MOVED*) node=${reply##* } ;;
      READONLY*) node=$(followed) ;;
      *) return ;;
    esac
  done
}
# write_note FIELD VALUE [TURN_MS]: see rewrite-notes.lua.
write_note() { at_meta eval "$notes_script" 1 "$meta" "$@" && [ "$reply" = 'done' ]; }

# The nodes take turns, because they may share a disk and CPUs. If nobody can give out turns, each goes ahead.
has_turn() { write_note rewrite-turn "$name_here" "$TURN_MS" || [ "$reply" != taken ]; }

# wait_until SECONDS COMMAND…: keeps the turn meanwhile.
wait_until() {
  end=$(($(date +%s) + $1))
  shift
  until "$@"; do
    sleep 0.5
    is_alive && [ "$(date +%s)" -lt "$end" ] || return 1
    has_turn
  done
}

# A replica stores a full copy from its master as dump.rdb. Redis needs it no more once its append-only file has that data.
remove_full_copy() {
  [ -e "$dir/dump.rdb" ] || return 0
  info=$(ask "$self" info persistence replication)
  [ "$(field "$info" loading)" = 0 ] && [ "$(field "$info" master_sync_in_progress)" != 1 ] && ! is_stale && rm -f "$dir/dump.rdb"
}

# The master according to a majority of those who elect it.
elected() {
  if [ "$name_here" = small ]; then
    printf '%s\n' "$me"
  elif grep -qx 'cluster-enabled yes' "$dir/node.conf"; then
    shard_master "$self"
  else
    # shellcheck source=/dev/null
    . "$here/views.sh"
    find_master
    printf '%s\n' "$master"
  fi
}

# Sets $began_ms to the time of the master, and waits until this node has all that happened before. The election is checked
# after the time is read: a master that was replaced earlier would lack the erasures of its successor.
catch_up() {
  master=$(followed)
  theirs=$(ask "${master:-$self}" info server replication)
  began_ms=$(field "$theirs" server_time_usec | sed 's/...$//')
  why="${master:-this node} does not answer, or is not the current master"
  is_number "$began_ms" && [ "$(field "$theirs" role)" = master ] && [ "$(elected)" = "${master:-$me}" ] || return 1
  why="this node is not in sync with its master $master"
  # Without a connection, waiting would only keep the turn from the others.
  [ -z "$master" ] || { ask "$self" info replication | grep -qx master_link_status:up && wait_until "$SYNC_SECONDS" has_caught_up; }
}
has_caught_up() {
  ours=$(ask "$self" info replication)
  [ "$(field "$ours" master_link_status)" = up ] && [ "$(field "$ours" master_replid)" = "$(field "$theirs" master_replid)" ] &&
    [ "$(field "$ours" slave_repl_offset)" -ge "$(field "$theirs" master_repl_offset)" ]
}

# A full disk would stop the node.
has_room() {
  used=$(field "$(ask "$self" info memory)" used_memory)
  free_kb=$(df -Pk "$dir" | awk 'NR == 2 { for (i = 3; i <= NF; i++) if ($i ~ /%$/) { print $(i - 1); exit } }')
  why="this node does not answer, or the free space in $dir is unknown"
  is_number "$used" && is_number "$free_kb" || return 1
  needed_kb=$((used / 512 + SPARE_KB))
  why="it needs about $((needed_kb / 65536 * 64 + 64)) MB of free space in $dir. Delete other files there, or enlarge the disk"
  [ "$free_kb" -ge "$needed_kb" ]
}

# Redis only flags a deleted entry of a stream, and the RDB preamble copies it with its neighbours. But a file without the
# preamble loads more slowly. So it is turned off when the first item is erased or expires, and for good: the bytes stay in memory.
choose_format() {
  why='this node does not answer'
  if [ ! -e "$dir/no-preamble" ]; then
    # In a Redis Cluster, READONLY lets a replica answer, and the partitions of other shards are MOVED.
    counts=$(awk -v key="${REDIS_KEY_PREFIX:-}counts" 'BEGIN {
      print "readonly"; print "ping"; for (p = 0; p < 256; p++) print "hmget " key ":{" p "} deleted expired"; print "ping" }' |
      ask "$self" | sed '1,/^PONG$/d' | grep -vE '^(0|0-0|MOVED .*|CLUSTERDOWN Hash slot not served)?$')
    [ "$counts" != PONG ] || return 0
    printf '%s\n' "$counts" | grep -q '^[0-9]' || return 1
    why="$dir cannot be written"
    touch "$dir/no-preamble" || return 1
  fi
  why='Redis does not turn aof-use-rdb-preamble off'
  [ "$(ask_patiently "$self" config set aof-use-rdb-preamble no)" = OK ]
}

listed_files() { awk '$1 == "file" { print $2 }' "$files/appendonly.aof.manifest"; }
is_idle() { [ "$(ask "$self" info persistence | grep -cE '^(aof_rewrite_(in_progress|scheduled)|loading):0')" = 3 ]; }
# are_gone FILE…: in the folder of the append-only files.
are_gone() { for file; do [ ! -e "$files/$file" ] || return 1; done; }

# Only a rewrite that begins after this list is made deletes all its files.
replace_files() {
  why='an earlier rewrite or a full copy does not end'
  wait_until "$STEP_SECONDS" is_idle && former=$(listed_files) || return 1
  bases=$(cd "$files" && echo ./*.base.*)
  pause_looks=60
  why='Redis could not rewrite its append-only file; its log says why'
  ask "$self" bgrewriteaof >/dev/null
  # shellcheck disable=SC2086 # one word per file
  wait_until "$STEP_SECONDS" is_idle && wait_until 5 are_gone $former && current=$(listed_files) || return 1
  # Redis forgets a file that it had just written when it was killed.
  for file in $bases; do printf '%s\n' "$current" | grep -qxF "${file#./}" || rm -f "$files/$file"; done
}

# A backup has links to the former files, and a killed backup or restore leaves its folder. A running backup touches it.
has_no_copies() {
  for copy; do
    is_work_folder "$copy" || continue
    if [ -n "$(find "$copy" -prune -mmin -1 2>/dev/null)" ]; then why="the backup in $copy does not end" && return 1; fi
    rm -rf "$copy" || return 1
  done
  why='this node is copying the data of its master'
  ! is_stale && remove_full_copy
}

# Sets $began_ms, or fails and sets $why.
rewrite() {
  until has_turn; do sleep 1 && is_alive || exit; done
  has_room && catch_up && choose_format && replace_files && wait_until "$STEP_SECONDS" has_no_copies "$dir"/backup.* "$dir"/restore.*
  is_rewritten=$?
  write_note rewrite-turn "$name_here" 0
  return "$is_rewritten"
}

# At random, so that the nodes drift apart.
plan() { due=$(($(date +%s) + SOONEST_SECONDS + $(od -An -N2 -tu2 /dev/urandom) % (LATEST_SECONDS - SOONEST_SECONDS))); }
# The report is about this disk, so it is kept here. Redis gets it again after a failover, a restore or a rebuild.
remember() { printf '%s\n' "$due $clean_ms $served" >"$dir/rewritten.new" && mv "$dir/rewritten.new" "$dir/rewritten"; }
recall() {
  due='' clean_ms='' served=''
  if [ -e "$dir/rewritten" ]; then read -r due clean_ms served <"$dir/rewritten"; fi
  if ! is_number "$due" || ! is_number "$clean_ms"; then plan && clean_ms=0 && remember; fi
  # REDIS_REWRITE=off has turned the preamble on again.
  if [ -e "$dir/no-preamble" ] && [ "$clean_ms" != 0 ] && listed_files 2>/dev/null | grep -q '\.rdb$'; then due=0 clean_ms=0; fi
}

# Sets $request, and corrects the report in Redis.
exchange() {
  at_meta hmget "$meta" partitions "rewritten:$name_here" rewrite-request
  { read -r partitions; read -r reported; read -r request; } <<END
$reply
END
  is_number "$partitions" || { request=$served && return 1; }
  [ "${reported:-0}" = "$clean_ms" ] || write_note "rewritten:$name_here" "$clean_ms"
}

beside() {
  recall
  said='' failed='' looks_left=0
  while sleep "$LOOK_SECONDS" && is_alive; do
    remove_full_copy
    exchange
    now=$(date +%s) looks_left=$((looks_left - 1))
    # The last one means that the clock was set back.
    [ "${request:-$served}" != "$served" ] || [ "$now" -ge "$due" ] || [ "$due" -gt $((now + LATEST_SECONDS)) ] || continue
    [ "$looks_left" -le 0 ] || [ "$request" != "$failed" ] || continue
    pause_looks=3
    if rewrite; then
      clean_ms=$began_ms served=$request said='' looks_left=0
      plan
      remember
      say 'the files have nothing that was erased before this rewrite'
      exchange
    else
      [ "$why" = "$said" ] || say "erased items may remain in the files, and this node tries again: $why"
      said=$why failed=$request looks_left=$pause_looks
    fi
  done
}

# With the preamble, erased bytes can return to the files.
withdraw() {
  clean_ms=0 served=''
  while sleep "$LOOK_SECONDS" && is_alive; do
    if exchange; then rm -f "$dir/rewritten" && return; fi
  done
}

case ${1:-}:${2:-} in
  beside:[0-9]*)
    server=$2
    if [ "${REDIS_REWRITE:-}" = off ]; then withdraw; else beside; fi
    ;;
  request:)
    ! grep -qx '# REDIS_REWRITE=off' "$dir/node.conf" || fail 'this node has REDIS_REWRITE=off'
    write_note rewrite-request "$(date +%s)-$$" || fail "Redis did not take the request: ${reply:-no answer}"
    ;;
  *) fail 'expected "request"' ;;
esac
