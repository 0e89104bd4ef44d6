# What "items" does differently in the standalone image, whose logic is in src/operator/local/container.ts. This part is shell
# because Node can neither lock a file, nor hand the lock on to the program that replaces it.
# shellcheck shell=sh disable=SC2034,SC2154

is_container=yes programs=$home extension=ts cache=''
# The root file system can be read-only, and a drill needs space for a copy of the archive.
export TMPDIR="$data/tmp" KEYS_DIR="${KEYS_DIR:-$data/keys}"
export API_KEYS_FILE="${API_KEYS_FILE:-$KEYS_DIR/api-keys.json}"
[ ! -e "$data/setup.key" ] || export SETUP_KEY_FILE="${SETUP_KEY_FILE:-$data/setup.key}"

refuse_unreadable() { local_step refuse-folder "$1" || exit; }
check_target() { local_step check-target "$target"; }
check_source() { local_step check-source "$source"; }
# The memory limit of a container is for our processes alone.
system_mb() { if [ -n "$(described hasMemoryLimit)" ]; then say 0; else say "$SYSTEM_MB"; fi; }

run_client() {
  if [ -z "${ITEMS_API_KEY:-}" ]; then
    admin_key=$(local_step admin-key)
    [ -z "$admin_key" ] || export ITEMS_API_KEY="$admin_key"
  fi
  # "erase" writes its receipt into the current folder, and that of the image is not writable.
  [ "$PWD" != "$home" ] || cd "$data" || exit
  exec node "$home/client/dist/cli.js" "$@"
}

verb_install() {
  no_arguments "$@"
  if is_running; then say 'The service already runs in this container.' && return; fi
  port=${PORT:-8080}
  local_step check-start "$port"
  lock_volume || wait_for_volume
  local_step prepare-start
  [ -e "$API_KEYS_FILE" ] || { make_admin_key; show_admin_key; }
  warn_of_memory small "${REDIS_MAXMEMORY:-}"
  unset PORT ADMIN_API_KEY ADMIN_API_KEY_FILE
  cd "$home" || exit
  # tini keeps the lock, and collects the processes whose parent has ended.
  exec tini -s -- node --optimize-for-size --liftoff-only stack/up.mjs --small --container --keep "$data" --port "$port" 2>&1
}

# Fails if another container has the lock. The kernel releases it when that container ends, also if it is killed.
lock_volume() {
  exec 9>>"$data/lock"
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
