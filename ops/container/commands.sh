# What the commands do differently in the standalone image. These functions replace those of ops/items/local.sh.
# shellcheck shell=sh disable=SC2034,SC2154

LOCK=$data/lock
RESTORING=$data/restoring
# The root file system can be read-only, and a drill needs space for a copy of the archive.
export TMPDIR="$data/tmp" KEYS_DIR="${KEYS_DIR:-$data/keys}"
export API_KEYS_FILE="${API_KEYS_FILE:-$KEYS_DIR/api-keys.json}"
[ ! -e "$data/setup.key" ] || export SETUP_KEY_FILE="${SETUP_KEY_FILE:-$data/setup.key}"

start_command() { say 'docker run -p 8080:8080 -v VOLUME:/data IMAGE'; }
need_running() { is_running || { say 'items: The service is not ready. It is starting, or waits for the volume: see "docker logs NAME".' >&2 && exit 3; }; }
need_data() { need_running; }
as_typed_here() { sed 's|"\./items |"docker exec NAME items |g'; }
cron_command() { printf 'docker exec NAME items'; for word; do printf ' %s' "$(quoted "$word")"; done; }
# The memory limit of a container is for our processes alone.
system_mb() { node --print 'String(process.constrainedMemory() > 0 && process.constrainedMemory() < os.totalmem() ? 0 : 200)'; }

# Sets $admin_key from the environment, and fails if there is none.
read_admin_key() {
  admin_key=${ADMIN_API_KEY:-}
  if [ -n "${ADMIN_API_KEY_FILE:-}" ]; then
    [ -z "$admin_key" ] || fail 'ADMIN_API_KEY and ADMIN_API_KEY_FILE are both set: set one of them.'
    admin_key=$(tr -d '\r\n' 2>/dev/null <"$ADMIN_API_KEY_FILE") && [ -n "$admin_key" ] ||
      fail "ADMIN_API_KEY_FILE names $ADMIN_API_KEY_FILE, which is missing, empty, or not readable for user $(id -u)."
  fi
  [ -n "$admin_key" ]
}
run_client() {
  if [ -z "${ITEMS_API_KEY:-}" ] && read_admin_key; then export ITEMS_API_KEY="$admin_key"; fi
  # "erase" writes its receipt into the current folder, and that of the image is not writable.
  [ "$PWD" != "$home" ] || cd "$data" || exit
  exec node "$home/client/dist/cli.js" "$@"
}

# of_mount TARGET|OPTIONS PATH: a column of the mount that has this path.
of_mount() { findmnt --noheadings --output "$1" --target "$2" | tail -n 1; }
# refuse_folder PATH [WANTED]: one that this user cannot use. WANTED is the folder that was to be created in it.
refuse_folder() {
  mount=$(of_mount TARGET "$1")
  [ "$mount" != / ] || fail "User $(id -u) cannot write to ${2:-$1}, and no volume is mounted there. Mount a volume or a folder with -v."
  case $(of_mount OPTIONS "$1") in ro | ro,*) [ ! -r "$1" ] || fail "$1 is read-only. Mount it without \":ro\"." ;; esac
  case $mount in "$data") other_fix=' Or start the container with --user 0: it then takes the folder over, and runs as an ordinary user.' ;; *) other_fix= ;; esac
  fail "$1 belongs to user $(stat -c %u "$1"), and this container runs as user $(id -u). On the host, run \"sudo chown -R $(id -u):$(id -g) FOLDER\" for the folder that is mounted at $mount.$other_fix"
}
need_readable() { for path; do [ ! -e "$path" ] || [ -r "$path" ] || refuse_folder "$path"; done; }

verb_logs() { fail 'The logs are the output of the container: run "docker logs NAME".'; }
verb_apply() { fail 'The settings are environment variables of the container. Change them, and start a new container on the same volume.'; }
verb_update() { fail 'To update, make a backup, and start the new image on the same volume. See docs/operations.md#update-the-container.'; }
verb_grow() { fail 'One container has no failover. To grow, restore its backup with Compose. See docs/install.md#move-to-compose.'; }
verb_scale() { verb_grow; }

# --- for backup.sh ---

# check_target: before a backup into $target.
check_target() {
  nearest=$target
  until [ -e "$nearest" ]; do nearest=$(dirname "$nearest"); done
  [ -w "$nearest" ] || refuse_folder "$nearest" "$target"
  case $(of_mount TARGET "$nearest") in
    /) warn "$target is lost with this container. Copy the backup out with \"docker cp\"." ;;
    "$data") say "$target is on the same volume as the data, so copy the backup elsewhere." ;;
  esac
}
# check_source: before a restore or a drill from $source.
check_source() {
  need_readable "$source" "$source"/items-* "$source"/*.tar "$source"/items-*/*.tar
  need_own_volume
  mkdir -p "$TMPDIR"
}

restore_commands() {
  say "  docker run --rm -v NEW_VOLUME:/data -v FOLDER_OF_THIS_BACKUP:/backup:ro STANDALONE_IMAGE restore /backup"
  say
  say 'Or, to go on with Compose, in a clone of the repository:'
  say
  say '  ./items restore FOLDER_OF_THIS_BACKUP'
}

# A volume cannot be renamed. So the files move into it at the end, and until then $RESTORING keeps the service from starting.
begin_restore() {
  never='and a restore never overwrites data. Use a new volume. To test the backup, add --drill.'
  lock_volume || fail "A container runs on this volume, $never"
  [ "$(of_mount TARGET "$data")" = "$data" ] || fail "$data is not a volume, so the restored data would be lost. Add -v VOLUME:$data."
  for name in redis archive holding setup.key; do
    if [ -e "$RESTORING" ]; then rm -rf "${data:?}/$name"; fi
    [ ! -e "$data/$name" ] || fail "$data is not empty, $never"
  done
  : >"$RESTORING"
  sync "$data"
  next=$TMPDIR/restored
}
finish_restore() {
  # Like a start, so that an earlier version refuses this volume.
  say "VERSION=$(version_in <"$home/package.json")" >>"$next/up.txt"
  mv "$next"/* "$data/"
  sync --file-system "$data"
  rm "$RESTORING"
}
say_how_to_start() {
  say 'The environment variables of the container are not in a backup. Give it the same ones as before.'
  say "Restored $items. Start the service on this volume${*:+, with $*}."
}
