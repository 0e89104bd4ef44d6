# shellcheck shell=sh disable=SC2154
# Common functions of start-redis.sh and start-cluster-node.sh. Source it after ask.sh. Reads ANNOUNCE, ANNOUNCE_PORT,
# REDIS_BIND, REDIS_PORT, REDIS_DIR, DURABILITY and REDIS_REWRITE, which start-redis.sh and start-cluster-node.sh describe.

: "${ANNOUNCE:?ANNOUNCE is not set}"
port=${REDIS_PORT:-6379}
dir=${REDIS_DIR:-/data}
me=$ANNOUNCE:${ANNOUNCE_PORT:-$port}
# redis-server creates an append-only file of about 90 bytes before the first write.
EMPTY_BYTES=200

# A log that cannot be written must not keep the node from starting, or from stopping when its disk rejects data.
say() { printf '%s: %s\n' "$(basename "$0" .sh)" "$*" || true; }

case ${REDIS_REWRITE:-on} in
  on | off) ;;
  *) say "refused: REDIS_REWRITE must be on or off, not \"$REDIS_REWRITE\"" >&2 && exit 1 ;;
esac
sh "$here/check-format.sh" "$dir"
# shellcheck source=/dev/null
. "$here/marks.sh"

has_data() {
  bytes=$(cat "$dir"/appendonlydir/*.aof "$dir"/appendonlydir/*.rdb 2>/dev/null | head -c $((EMPTY_BYTES + 1)) | wc -c)
  [ "$bytes" -gt "$EMPTY_BYTES" ]
}

# Whether the data on disk is older than the last full copy from a master. After such a copy, Redis writes to this file until
# it has rewritten its append-only file. If it is killed before, the disk has only the data from before the copy.
is_stale() { [ -e "$dir/appendonlydir/temp-appendonly.aof.incr" ]; }

# everybody_is_empty [HOST:PORT…]: whether this node and all listed nodes have no data.
everybody_is_empty() {
  has_data && return 1
  for node in "$@"; do
    [ "$node" = "$me" ] || [ "$(ask "$node" dbsize)" = 0 ] || return 1
  done
}

# Log the reason for the wait once, then every 10 s. On a busy machine, nodes need over a second to respond, so the
# timeout grows by a second with each round, up to 5 s.
waits=0 last_reason=
wait_because() {
  if [ "$ask_seconds" -lt 5 ]; then ask_seconds=$((ask_seconds + 1)); fi
  if [ "$1" != "$last_reason" ] || [ $((waits % 40)) -eq 0 ]; then say "waiting: $1"; fi
  last_reason=$1 waits=$((waits + 1))
  sleep 0.25
}

# flush: writes the append-only file to the disk, because Redis does not with DURABILITY=memory. Fails if the disk
# rejects it, and sets $error. On macOS, sync accepts no files.
flush() {
  error=$(LC_ALL=C sync -d "$dir/alive" "$dir"/appendonlydir/*.aof 2>&1) && return
  case $error in
    *'Input/output error'* | *'No space left'* | *'uota exceeded'* | *'Read-only file system'*) return 1 ;;
    # Redis has just deleted a file, or sync is another one.
    *) sync 2>/dev/null || true ;;
  esac
}

# flush_while_alive PID: flushes every second. The file "alive" shows whether the disk
# takes data. Ends with the server, which replaces the process of this shell. If the disk rejects the data, it is not clear
# what is on it, and the next attempt would succeed without it. So it stops the server, and another node takes over.
# An idle node starts no program for it: that took more CPU than Redis itself.
flush_while_alive() {
  quiet=0
  each_second | while read -r _ && kill -0 "$1" 2>/dev/null; do
    if is_unchanged; then quiet=$((quiet + 1)); else quiet=0; fi
    { true >"$dir/alive"; } 2>/dev/null || quiet=0
    # Once more after the last change, because a write sets the time of its file first. Also now and then, because clocks jump.
    if [ "$quiet" -gt 1 ] && [ $((quiet % 10)) -ne 0 ]; then continue; fi
    { true >"$dir/flushed"; } 2>/dev/null || true
    if ! flush; then
      say "the disk of $dir rejects data, so this node stops: $error"
      kill "$1"
    fi
  done
}

# each_second: a line every second, until nobody reads them.
each_second() {
  if command -v perl >/dev/null; then exec perl -e '$| = 1; print "\n" or exit while sleep 1 or 1'; fi
  while sleep 1 && echo; do :; done
}

# is_unchanged: whether all append-only files are older than the start of the last flush.
is_unchanged() {
  for file in "$dir"/appendonlydir/*.aof; do
    # shellcheck disable=SC3013 # POSIX has it since 2024, and all usual shells long before
    [ "$dir/flushed" -nt "$file" ] || return 1
  done
}

# run_node LINES [ARGUMENT…]: replaces this process with the server, with these lines in its configuration file. With
# $syncs_itself, nothing flushes for it. With $has_fence, it takes part in the fence.
run_node() {
  lines=$1
  shift
  # Remove files of a killed rewrite or full copy. Each is as large as all data.
  rm -f "$dir"/temp-rewriteaof-*.aof "$dir"/temp-*.rdb
  # Create the configuration at every start. Otherwise the node would keep the master that Sentinel wrote into it with CONFIG
  # REWRITE, and its old priority, although it is not in sync any more. Not as arguments, because ps would show the password.
  umask 077
  if [ -n "${has_fence:-}" ]; then
    users "$here/users.acl" "$here/fence-users.acl"
    marks_at_start
  else
    users "$here/users.acl"
  fi >"$dir/users.acl.new"
  # The marks must not be lost in a power cut.
  [ -z "$(saved_marks /)" ] || sync "$dir/users.acl.new" 2>/dev/null || sync
  mv "$dir/users.acl.new" "$dir/users.acl"
  [ -n "${syncs_itself:-}" ] || rm -f "$dir/start-as-master"
  {
    printf '%s\n' "include $(quoted "$here/redis.conf")" "bind ${REDIS_BIND:-* -::*}" "dir $(quoted "$dir")" \
      "replica-announce-ip $ANNOUNCE" "replica-announce-port ${me##*:}"
    listen_on "$port"
    # In a separate file, because CONFIG REWRITE would change the users here, and ACL LOAD can reload only a separate file.
    printf '%s\n' "aclfile $(quoted "$dir/users.acl")" "$(login_at_master)" "$lines"
    # Not "everysec", which delays writes by up to 2 s during an fsync, so that a kill of all nodes would lose them.
    if [ "${DURABILITY:-}" = memory ] && [ -z "${syncs_itself:-}" ]; then echo 'appendfsync no'; fi
    # rewrite.sh reads the comment, and makes the file.
    if [ "${REDIS_REWRITE:-}" = off ]; then echo '# REDIS_REWRITE=off'; elif [ -e "$dir/no-preamble" ]; then echo 'aof-use-rdb-preamble no'; fi
  } >"$dir/node.conf.new"
  mv "$dir/node.conf.new" "$dir/node.conf"
  touch "$dir/alive" 2>/dev/null || true
  until flush; do wait_because "the disk of $dir rejects data: $error"; done
  if [ -z "${syncs_itself:-}" ]; then flush_while_alive "$$" & fi
  if [ "${REDIS_REWRITE:-}" != off ] || [ -e "$dir/rewritten" ]; then sh "$here/rewrite.sh" beside "$$" & fi
  exec "$engine" "$dir/node.conf" "$@"
}
