# The start of the standalone image: checks and locks the volume, makes the admin API key, and then becomes "up".
# shellcheck shell=sh disable=SC2034,SC2154

verb_install() {
  no_arguments "$@"
  if is_running; then say 'The service already runs in this container.' && return; fi
  port=${PORT:-8080}
  # Its own error would point to the help of "install" with Compose.
  (need_number PORT "$port" 65535) 2>/dev/null || fail "PORT must be a whole number from 1 to 65535, not \"$port\"."
  need_own_volume
  need_disk
  # Also before the wait, so that a platform keeps the container that runs.
  need_known_data
  lock_volume || wait_for_volume
  need_known_data
  [ ! -e "$RESTORING" ] || fail "A restore into $data is not finished. Run it again, or use another volume."
  # A killed drill leaves a copy of the items there.
  rm -rf "$TMPDIR"
  mkdir "$TMPDIR" 2>/dev/null || true

  if read_admin_key; then
    ADMIN_API_KEY=$admin_key node "$steps" take-admin-key "$API_KEYS_FILE"
  elif [ ! -e "$API_KEYS_FILE" ]; then
    make_admin_key
    show_admin_key
  fi
  warn_of_memory small "${REDIS_MAXMEMORY:-}"
  unset PORT ADMIN_API_KEY ADMIN_API_KEY_FILE
  cd "$home" || exit
  # tini keeps the lock, and collects the processes whose parent has ended.
  exec tini -s -- node --optimize-for-size --liftoff-only stack/up.mjs --small --container --keep "$data" --port "$port" 2>&1
}

need_disk() {
  [ "$(of_mount TARGET "$data")" = "$data" ] && case $(of_mount FSTYPE "$data") in tmpfs | ramfs) false ;; esac ||
    fail "$data is not a volume on a disk, so all items would be lost with this container. Add \"-v items:$data\", or \"--rm -v $data\" for a throwaway."
}

need_own_volume() {
  for path in "$data" "$LOCK" "$data/redis" "$data/archive" "$data/holding" "$data/up.txt"; do
    [ ! -e "$path" ] || { [ -r "$path" ] && [ -w "$path" ]; } || refuse_folder "$path"
  done
}

# Only a later version knows whether a rollback from it is safe, and it no longer runs.
need_known_data() {
  ours=$(version_in <"$home/package.json") last=$(setting VERSION)
  ! is_before "$ours" "${last:-$ours}" ||
    fail "Version $last has used this volume, and this image is $ours, which may misread its data. The data is unchanged. Start $last or a later version, or restore a backup of $ours into a new volume."
  [ -z "$(find "$data/redis" -maxdepth 1 \( -name 'redis-*' ! -name redis-1 -o -name 'sentinel-*' \) 2>/dev/null)" ] ||
    fail "$data has the data of several Redis nodes, and this image runs one. The data is unchanged. Make a backup of that deployment, and restore it into a new volume."
  sh "$home/ops/redis/check-format.sh" "$data/redis/redis-1"
}

# Fails if another container has the lock. The kernel releases it when that container ends, also if it is killed.
lock_volume() {
  exec 9>>"$LOCK"
  flock --nonblock --conflict-exit-code 75 9 && return
  [ $? -eq 75 ] || fail "The file system of $data has no locks, so two containers could damage the data. Use a local disk."
  return 1
}

wait_for_volume() {
  say "Waiting: another container uses the volume at $data, and two at once would damage the data. This one starts when the other has stopped."
  trap 'say Stopped. && exit 0' INT TERM HUP
  # In the background, because the shell handles no signal during a command. healthy.sh looks for this process.
  flock 9 &
  wait $!
  set_traps
  say 'The other container has stopped.'
}
