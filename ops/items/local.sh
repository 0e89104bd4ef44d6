# The commands for "npm run up -- --keep DIR" and the installed package, and what backup.sh needs of them. $data is DIR.
# shellcheck shell=sh disable=SC2034,SC2154

# Sets $programs and $extension: the sources if Node is new enough for stack/up.mjs to run them, else the built programs.
find_programs() {
  programs=$home extension=js
  [ -f "$home/stack/up.mjs" ] || return 0
  # Not beside a running service, whose packages it could replace.
  if ! is_running && { [ ! -d "$home/node_modules" ] || ! runs_typescript; }; then
    sh "$home/stack/bootstrap.sh" --or-build && hash -r || exit
  fi
  if runs_typescript; then extension=ts && return; fi
  programs=$home/dist
  # The build writes this file last.
  built=$programs/package.json
  [ ! -e "$built" ] || [ -n "$(cd "$home" && find src client/cli stack package.json -type f -newer "$built" | head -n 1)" ] || return 0
  if [ -e "$built" ] && is_running; then
    [ "$verb" != update ] || fail 'The new version cannot be checked beside the running one with this Node. Install Node 24.12 or later.'
    warn 'The service runs a build that is older than this checkout, and so does this command. Restart the service.'
  else
    say 'Building the programs, because this Node is older than 24.12.' >&2
    node "$home/release/build.mjs" --service >&2
  fi
}
runs_typescript() { ! is_before "$(node --version | tr -d v)" 24.12.0; }
# program COMMAND
program() { say "$programs/$(program_of "$1").$extension"; }
memory_bytes() { node --print 'String(Math.min(os.totalmem(), process.constrainedMemory() || Infinity))'; }
# setting NAME: what "up" has noted at its last start.
setting() { value_in "$(cat "$data/up.txt" 2>/dev/null || true)" "$1"; }
is_running() { up_pid=$(setting PID) && is_process "${up_pid:-0}" 'stack/up\.'; }
own_command() { if [ -f "$home/docker-compose.yml" ]; then quoted "$home/items"; else say 'npx --no-install items'; fi; }
start_command() { say "$(own_command) install --data $(quoted "$data")"; }
# as_typed_here: the hints of status and doctor say "./items …", which without --data would mean Docker.
as_typed_here() {
  COMMAND=$(own_command) DATA=$(quoted "$data") awk '{
    while (match($0, /"\.\/items [^"]*"/)) {
      printf "%s%s%s --data %s\"", substr($0, 1, RSTART), ENVIRON["COMMAND"], substr($0, RSTART + 8, RLENGTH - 9), ENVIRON["DATA"]
      $0 = substr($0, RSTART + RLENGTH)
    }
    print
  }'
}
need_running() { is_running || fail "The service does not run in $data. Start it with: $(start_command)"; }
cron_command() { printf 'PATH=%s:%s:/usr/bin:/bin sh %s' "$(quoted "$(dirname "$(command -v node)")")" "$(quoted "$(dirname "$(command -v redis-cli || command -v valkey-cli || say /usr/bin/.)")")" "$(quoted "$home/items")"; for word in "$@" --data "$data"; do printf ' %s' "$(quoted "$word")"; done; }

open_deployment() {
  command -v node >/dev/null || fail '--data needs Node.'
  data=$(absolute "$data")
  need_readable "$data" "$data/up.txt" "$data/instance.json"
  find_programs
  steps=$programs/src/operator/main.$extension
  keys_dir=$(setting KEYS_DIR) && keys_dir=${keys_dir:-$(absolute "${KEYS_DIR:-keys}")}
  shards=$(find "$data/redis" -maxdepth 1 -name 'redis-*-1' 2>/dev/null | grep -c . || true)
  if grep -qsx small "$data/redis/redis-1/start-as-master"; then deployment=small
  elif [ "$shards" -gt 0 ]; then deployment=cluster
  else deployment=sentinel; fi
}
need_data() { [ -f "$data/up.txt" ] || fail "This version has never run in $data. Correct --data, or start it with: $(start_command)"; }

run_key() { KEYS_DIR=$keys_dir API_KEYS_FILE=${API_KEYS_FILE:-$(setting API_KEYS_FILE)} node "$(program key)" "$@"; }

pass_on() {
  open_deployment
  case $verb in
    archive) exec node "$(program archive)" "$@" --data "$data" ;;
    check-files) KEYS_DIR=$keys_dir exec node "$(program check-files)" "$@" ;;
    shards) exec node "$(program shards)" "$@" ;;
  esac
  [ -n "$wants_help" ] || need_data
  ITEMS_URL=$(setting URL) && export ITEMS_URL
  run_client "$verb" "$@"
}
run_client() {
  if [ -f "$home/release/items.mjs" ]; then client=$home/release/items.mjs; else client=$home/../release/items.mjs; fi
  exec node "$client" "$@"
}

# up OPTION…: replaces this process.
up() {
  export KEYS_DIR="$keys_dir"
  [ -z "$(setting URL)" ] || set -- --port "$(setting URL | sed 's/.*://')" "$@"
  if [ ! -f "$home/docker-compose.yml" ]; then exec node "$home/command.mjs" up --keep "$data" "$@"; fi
  cd "$home" && sh stack/bootstrap.sh --or-build && exec node --optimize-for-size --liftoff-only stack/up.mjs --keep "$data" "$@"
}

verb_install() {
  for word; do
    case $word in
      --host | --proxy | --image | [A-Z]*=*) misuse "With --data, there is no $word. Put settings such as PUBLIC_URL into the environment." ;;
    esac
  done
  key_file=${API_KEYS_FILE:-$(setting API_KEYS_FILE)}
  # This is also the command for later starts. A new file would hide that the former one is lost, which the service reports.
  if [ -z "$(setting API_KEYS_FILE)" ] || [ -e "$key_file" ] || [ "${AUTH:-}" = off ]; then
    need_api_key "${key_file:-$keys_dir/api-keys.json}" "${AUTH:-}"
    show_admin_key
  fi
  if is_running; then say "The service already runs at $(setting URL)" && return; fi
  planned=$deployment
  case " $* " in *' --small '*) planned=small ;; esac
  warn_of_memory "$planned" "${REDIS_MAXMEMORY:-}"
  [ "$deployment" != small ] || set -- --small "$@"
  [ "$deployment" != cluster ] || set -- --shards "$shards" "$@"
  up "$@"
}

# status_step STEP [OPTION]: it reads the status page.
status_step() { node "$steps" "$1" "$(setting STATUS_URL)" ${2:+"$2"}; }

verb_status() {
  case $* in '' | --json) ;; *) no_arguments "$@" ;; esac
  need_data
  is_running || { say "The service does not run. Start it with: $(start_command)" && exit 3; }
  [ $# -eq 0 ] || { status_step status "$@"; return; }
  report=$(status_step status) && code=0 || code=$?
  [ -z "$report" ] || say "$report" | as_typed_here
  return "$code"
}

verb_logs() {
  need_data
  lines=100 follow='' is_number_next=''
  for word; do
    shift
    if [ -n "$is_number_next" ]; then lines=$word is_number_next='' && continue; fi
    case $word in
      --follow | -f) follow=-F && continue ;;
      --tail) is_number_next=yes && continue ;;
      api) if [ "$deployment" = small ]; then word=service; else word=instance; fi ;;
    esac
    ls "$data/logs/$word"*.log >/dev/null 2>&1 || misuse "There is no log of \"$word\", only $(ls "$data/logs" | sed -n 's/\.log$//p' | paste -sd ' ' -)."
    set -- "$@" "$data/logs/$word"*.log
  done
  need_number --tail "$lines" 999999
  [ $# -gt 0 ] || set -- "$data"/logs/*.log
  tail -n "$lines" ${follow:+"$follow"} "$@"
}

needs_restart() { fail "Without Docker, that needs a restart. Stop the service, and run: $(start_command)$*"; }
verb_apply() { needs_restart; }
verb_scale() {
  need_number 'The number of instances' "${1:-}" 16
  [ "$deployment" != small ] || fail 'The small deployment has one instance. Run "grow" first.'
  needs_restart " --instances $1"
}
verb_grow() {
  need_data
  [ "$deployment" = small ] || { say 'This is not the small deployment, so nothing was changed.' && return; }
  ! is_running || fail 'Without Docker, growing needs a restart. Make a backup, stop the service, and run this again.'
  warn_of_memory sentinel
  up --grow "$@"
}

verb_update() {
  need_data
  case $* in
    --check) need_running && backup_step check-update "$(setting VERSION)" ;;
    *) fail "Without Docker, an update needs a restart. Make a backup, and get the new version with git or npm. \"update --check\" then says what changes for you. Stop the service, and run: $(start_command)" ;;
  esac
}

# --- for doctor.sh ---

examine() {
  [ -f "$data/instance.json" ] || { say "The service has never run in $data. Correct --data, or start it with: $(start_command)" && return; }
  if is_running; then
    run_check 'The status of the service' status_step status --problems
  else
    say "The service does not run. Start it with: $(start_command)"
  fi
  show_instance_findings backup_step
  say "$stored" | run_check 'The endpoints of pushes' backup_step check-endpoints process
  memory_shortage "$deployment" "$(sed -n 's/^maxmemory //p' "$data/redis/redis-1/node.conf" 2>/dev/null | tail -n 1)"
  find_readable "$data/setup.key" "$keys_dir/setup.key"
  find_full_disk "$data"
  examine_backup "$data/last-backup" "$(cat "$(setting SETUP_KEY_FILE)")" "$(cd "$keys_dir" 2>/dev/null && find . -type f | sed 's|^\.|keys|')"
}

# --- for erase.sh ---

instance_step() { backup_step "$@"; }
sweep_archive() { node "$(program archive)" sweep --data "$data"; }

# --- for backup.sh ---

plain_step() { shift && node "$steps" "$@"; }
backup_step() { node "$steps" --data "$data" instance "$@"; }
remember_backup() { say "$backup" >"$data/last-backup"; }
redis_nodes() { ls "$data/redis" | grep -E '^redis-[0-9]+(-[0-9]+)?$' | sort -r; }
redis_size() { du -sk "$data/redis/$1/appendonlydir"; }
drill_disk() { say "$scratch"; }
restore_commands() {
  if [ -f "$home/docker-compose.yml" ]; then
    clone_command
    say "  ./items restore $(quoted "$backup") --data data"
  else
    say '  npm install PACKAGE_FILE_OR_GIT_URL'
    say "  npx --no-install items restore $(quoted "$backup")"
  fi
}
at_node() {
  node_dir=$data/redis/$1 script=$2
  shift 2
  REDIS_DIR=$node_dir SECRETS=$data/redis/secrets/replication REDIS_KEY_PREFIX=$(setting REDIS_KEY_PREFIX) NOTE=no \
    sh "$home/ops/redis/$script" "$@" </dev/null
}

# The files in use, wherever they are, get the names under which the next start finds them.
copy_settings() {
  if [ -d "$keys_dir" ]; then cp -pRL "$keys_dir" "$1/keys"; else mkdir -m 755 "$1/keys"; fi
  mkdir "$1/examples" "$1/files"
  for pair in API_KEYS_FILE:api-keys.json SOURCES_FILE:sources.json SUBSCRIPTIONS_FILE:subscriptions.json; do
    file=$(setting "${pair%:*}")
    case $file in
      '' | "$keys_dir/${pair#*:}") ;;
      "$data/${pair#*:}") cp -p "$file" "$1/examples/" ;;
      *)
        [ ! -e "$file" ] || cp -p "$file" "$1/keys/${pair#*:}"
        [ "${pair%:*}" = API_KEYS_FILE ] || warn "Secrets that $file names outside $keys_dir are not in the backup."
        ;;
    esac
  done
}

# start_redis FOLDER: a Redis that only this command knows, with the data in FOLDER/redis/redis-1.
start_redis() {
  drill_dir=$1
  sh "$home/ops/redis/make-secrets.sh" "$drill_dir/redis/secrets" >/dev/null
  drill_port=$(node "$steps" free-port)
  REDIS_DIR=$drill_dir/redis/redis-1 REDIS_PORT=$drill_port REDIS_BIND=127.0.0.1 ANNOUNCE=127.0.0.1 REDIS_MAXMEMORY=1000gb REDIS_REWRITE=off \
    SECRETS=$drill_dir/redis/secrets/replication REDIS_KEY_PREFIX=$(value_in "$facts" keyPrefix) \
    sh "$home/ops/redis/start-small.sh" >"$scratch/redis.log" 2>&1 &
  redis_pid=$!
  at_exit stop_redis
  until [ "$(SECRETS=$drill_dir/redis/secrets/operator sh "$home/ops/redis/cli.sh" "127.0.0.1:$drill_port" ping 2>/dev/null)" = PONG ]; do
    kill -0 "$redis_pid" 2>/dev/null || { tail -n 5 "$scratch/redis.log" >&2; fail 'Redis cannot load the backup.'; }
    sleep 0.5
  done
}
stop_redis() {
  [ -z "$redis_pid" ] || { kill "$redis_pid" && wait "$redis_pid"; } 2>/dev/null || true
  redis_pid=
}
restore_redis() { REDIS_DIR=$1/redis/redis-1 sh "$home/ops/redis/restore.sh" <"$backup/redis-all.tar" >/dev/null; }
# The access keys of a bucket are in the environment, as for "up".
with_archive() { ARCHIVE_URL=$archive_url ARCHIVE_REGION=${ARCHIVE_REGION:-$(value_in "$facts" region)} "$@"; }
drill_step() {
  with_archive env "REDIS_URL=redis://127.0.0.1:$drill_port" "REDIS_USERNAME=$1" "REDIS_PASSWORD_FILE=$drill_dir/redis/secrets/$1/password" \
    "REDIS_KEY_PREFIX=$(value_in "$facts" keyPrefix)" "SETUP_KEY_FILE=$key_file" DURABILITY= SITE= STANDBY_OF= node "$steps" "$2"
}

start_drill() {
  if [ -z "$bucket" ]; then
    cp -R "$backup/archive" "$scratch/archive"
  else
    say "Copying the archive from $bucket."
    archive_url=$bucket
    with_archive node "$steps" copy-bucket "$scratch/archive"
  fi
  archive_url=$scratch/archive
  restore_redis "$scratch"
  start_redis "$scratch"
}
is_same_installation() { is_running && [ "$(backup_step archive-id 2>/dev/null)" = "$archive_id" ]; }

# Builds the folder under another name, so that an interrupted restore leaves nothing that could be started.
begin_restore() {
  [ -z "$(ls -A "$data" 2>/dev/null)" ] ||
    fail "$data is not empty, and a restore never overwrites data. Name a new folder with --data. To test the backup, add --drill."
  next=${data%/}.restoring
}
finish_restore() {
  [ ! -d "$data" ] || rmdir "$data"
  mv "$next" "$data"
}
# say_how_to_start [NAME=VALUE…]
say_how_to_start() {
  say 'Settings in the environment of "up" are not in a backup. Give it the same ones as before.'
  say "Restored $items. Start the service with: ${*:+$* }$(start_command)"
}

restore() {
  begin_restore
  rm -rf "$next"
  (umask 077 && mkdir -p "$next")
  at_exit 'rm -rf "$next"'
  archive_url=$next/archive
  if [ -n "$bucket" ]; then
    archive_url=${ARCHIVE_URL:-$bucket}
    with_archive node "$steps" check-archive "$archive_id" "$bucket"
  else
    cp -R "$backup/archive" "$next/archive"
  fi
  say 'Restoring the data.'
  mkdir "$next/holding" && : >"$next/holding/holding.json"
  add_missing "$backup/holding" "$next/holding"
  add_missing "$scratch/examples" "$next"
  restore_key "$next/setup.key"
  restore_redis "$next"
  start_redis "$next"
  prove_in_drill
  REDIS_DIR=$next/redis/redis-1 SECRETS=$next/redis/secrets/replication REDIS_KEY_PREFIX=$(value_in "$facts" keyPrefix) \
    sh "$home/ops/redis/note.sh" backup "$(value_in "$facts" beganSeconds)" >/dev/null
  stop_redis
  # Without the mark of the small deployment, this node becomes the first master of a Sentinel deployment.
  [ "$(value_in "$facts" deployment)" = small ] || : >"$next/redis/redis-1/start-as-master"
  add_missing "$scratch/keys" "$keys_dir"
  say "KEYS_DIR=$keys_dir" >"$next/up.txt"
  finish_restore
  remember_backup
  [ -n "$bucket" ] || say "What was acknowledged after $began may be missing, unless your senders repeat it."
  held=$(value_in "$facts" heldWebhooks) prefix=$(value_in "$facts" keyPrefix)
  [ "$held" -eq 0 ] || say "At its start, the service also saves the webhooks that were held: $held."
  say_how_to_start ${bucket:+"ARCHIVE_URL=$(quoted "$archive_url")"} ${prefix:+"REDIS_KEY_PREFIX=$(quoted "$prefix")"}
}
