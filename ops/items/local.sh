# Connects the shell that Compose shares with src/operator/local, which has the logic for "npm run up -- --keep DIR", the
# installed package and the standalone image. $data is DIR. What is done here must happen before there is a usable Node, or
# must replace this process, or must be undone by its traps.
# shellcheck shell=sh disable=SC2034,SC2154

LOCAL_STEPS=src/operator/local/main
is_container=

# find_programs ARGUMENT…: sets $programs and $extension. They name the sources if Node is new enough for stack/up.mjs to run them,
# else the built programs. $cache is an option of Node for the sources.
find_programs() {
  programs=$home extension=js cache=''
  [ -f "$home/stack/up.mjs" ] || return 0
  # Not beside a running service, whose packages it could replace.
  if ! is_running && { [ ! -d "$home/node_modules" ] || ! runs_typescript; }; then
    sh "$home/stack/bootstrap.sh" --or-build && hash -r || exit
  fi
  if runs_typescript; then extension=ts cache=--require=$home/src/lib/compile-cache.mjs && return; fi
  programs=$home/dist
  # The build writes this file last.
  built=$programs/package.json
  [ ! -e "$built" ] || [ -n "$(cd "$home" && find src client/cli stack package.json -type f -newer "$built" | head -n 1)" ] || return 0
  if [ -e "$built" ] && is_running; then
    [ "$verb" != update ] || fail 'The new version cannot be checked beside the running one with this Node. Install Node 24.12 or later.'
    warn 'The service runs a build that is older than this checkout, and so does this command. Restart the service.'
    # The nightly backup must go on, also if that build lacks the steps of this script.
    [ -e "$programs/$LOCAL_STEPS.js" ] || exec sh "$programs/items" "$verb" "$@" --data "$data"
  else
    say 'Building the programs, because this Node is older than 24.12.' >&2
    node "$home/release/build.mjs" --service >&2
  fi
}
runs_typescript() { ! is_before "$(node --version | tr -d v)" 24.12.0; }
# program COMMAND
program() { say "$programs/$(program_of "$1").$extension"; }
# setting NAME: what "up" has noted at its last start.
setting() { value_in "$(cat "$data/up.txt" 2>/dev/null || true)" "$1"; }
is_running() { up_pid=$(setting PID) && is_process "${up_pid:-0}" 'stack/up\.'; }

# local_step STEP ARGUMENT…
local_step() {
  node ${cache:+"$cache"} "$programs/$LOCAL_STEPS.$extension" "$home" "$data" "${keys_dir:-}" "$verb" "$(! is_running || say yes)" "$is_container" "$@"
}

open_data() {
  command -v node >/dev/null || fail '--data needs Node.'
  data=$(absolute "$data")
  need_readable "$data" "$data/up.txt" "$data/instance.json"
  find_programs "$@"
  steps=$programs/src/operator/main.$extension
  keys_dir=$(setting KEYS_DIR) && keys_dir=${keys_dir:-$(absolute "${KEYS_DIR:-keys}")}
}
open_deployment() {
  open_data "$@"
  # These need no description, which takes a start of Node.
  case $verb in status | key | logs | restore) return ;; esac
  description=$(local_step describe)
  deployment=$(described deployment) shards=$(described shards)
}
described() { value_in "$description" "$1"; }
memory_bytes() { described memoryBytes; }
as_typed_here() { local_step as-typed-here; }
need_running() { is_running || local_step need-running || exit; }
need_status() { is_running || local_step need-status; }

run_key() { KEYS_DIR=$keys_dir API_KEYS_FILE=${API_KEYS_FILE:-$(setting API_KEYS_FILE)} node ${cache:+"$cache"} "$(program key)" "$@"; }
# status_step STEP [OPTION]: it reads the status page.
status_step() { node ${cache:+"$cache"} "$steps" "$1" "$(setting STATUS_URL)" ${2:+"$2"}; }
plain_step() { shift && node ${cache:+"$cache"} "$steps" "$@"; }
instance_step() { node ${cache:+"$cache"} "$steps" --data "$data" instance "$@"; }
backup_step() { instance_step "$@"; }
sweep_archive() { node ${cache:+"$cache"} "$(program archive)" sweep --data "$data"; }

pass_on() {
  open_data "$@"
  case $verb in
    archive) exec node ${cache:+"$cache"} "$(program archive)" "$@" --data "$data" ;;
    check-files) KEYS_DIR=$keys_dir exec node ${cache:+"$cache"} "$(program check-files)" "$@" ;;
    shards) exec node ${cache:+"$cache"} "$(program shards)" "$@" ;;
  esac
  [ -n "$wants_help" ] || is_running || local_step need-data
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
  [ -z "$(described port)" ] || set -- --port "$(described port)" "$@"
  if [ ! -f "$home/docker-compose.yml" ]; then exec node "$home/command.mjs" up --keep "$data" "$@"; fi
  cd "$home" && sh stack/bootstrap.sh --or-build && exec node --optimize-for-size --liftoff-only stack/up.mjs --keep "$data" "$@"
}

verb_install() {
  plan=$(local_step plan-install "$@")
  key_file=$(value_in "$plan" keyFile)
  [ -z "$key_file" ] || { need_api_key "$key_file" "${AUTH:-}"; show_admin_key; }
  if is_running; then say "The service already runs at $(setting URL)" && return; fi
  warn_of_memory "$(value_in "$plan" deployment)" "${REDIS_MAXMEMORY:-}"
  # shellcheck disable=SC2046 # one word per flag
  up $(value_in "$plan" flags) "$@"
}
verb_grow() {
  local_step check-grow
  [ "$deployment" = small ] || return 0
  warn_of_memory sentinel
  up --grow "$@"
}
verb_logs() { local_step logs "$@"; }
verb_apply() { local_step apply; }
verb_scale() { local_step scale "$@"; }
verb_update() { local_step update "$@"; }

# --- for doctor.sh ---

examine() {
  local_step find-stopped || exit
  [ -f "$data/instance.json" ] || return 0
  if is_running; then run_check 'The status of the service' status_step status --problems; fi
  show_instance_findings instance_step
  say "$stored" | run_check 'The endpoints of pushes' instance_step check-endpoints process
  memory_shortage "$deployment" "$(described redisMaxMemory)"
  find_readable "$data/setup.key" "$keys_dir/setup.key"
  find_full_disk "$data"
  examine_backup "$data/last-backup" "$(cat "$(setting SETUP_KEY_FILE)")" "$(key_paths 2>/dev/null)"
}

# --- for backup.sh ---

running() { ls "$data/redis"; }
remember_backup() { say "$backup" >"$data/last-backup"; }
redis_size() { du -sk "$data/redis/$1/appendonlydir"; }
drill_disk() { say "$scratch"; }
copy_settings() { local_step copy-settings "$1"; }
cron_command() { local_step cron-command "$@"; }
restore_commands() { { [ ! -f "$home/docker-compose.yml" ] || clone_command; } && local_step restore-commands "$backup"; }
is_same_installation() { is_running && [ "$(instance_step archive-id 2>/dev/null)" = "$archive_id" ]; }
at_node() {
  node_dir=$data/redis/$1 script=$2
  shift 2
  REDIS_DIR=$node_dir SECRETS=$data/redis/secrets/replication REDIS_KEY_PREFIX=$(setting REDIS_KEY_PREFIX) NOTE=no \
    sh "$home/ops/redis/$script" "$@" </dev/null
}

# restore_step STEP ARGUMENT…: one of restore.ts, which loads $backup into the folder $next.
restore_step() { step=$1 && shift && local_step "$step" "$backup" "$next" "$@"; }
run_proofs() {
  restore_step prove "$drill_port" "$redis_pid" "$scratch" "$key_file" "$lacks_key"
  items=$(cat "$scratch/count")
}
start_redis() {
  drill_port=$(restore_step prepare-redis)
  REDIS_DIR=$next/redis/redis-1 REDIS_PORT=$drill_port REDIS_BIND=127.0.0.1 ANNOUNCE=127.0.0.1 REDIS_MAXMEMORY=1000gb REDIS_REWRITE=off \
    SECRETS=$next/redis/secrets/replication REDIS_KEY_PREFIX=$(value_in "$facts" keyPrefix) \
    sh "$home/ops/redis/start-small.sh" >"$scratch/redis.log" 2>&1 &
  redis_pid=$!
  at_exit stop_redis
}
stop_redis() {
  [ -z "$redis_pid" ] || { kill "$redis_pid" && wait "$redis_pid"; } 2>/dev/null || true
  redis_pid=
}

start_drill() {
  next=$scratch
  restore_step copy-archive
  start_redis
}

restore() {
  [ -z "$is_container" ] || lock_volume || local_step refuse-used-volume
  next=$(local_step begin-restore)
  at_exit 'rm -rf "$next"'
  restore_step restore-archive
  add_missing "$backup/holding" "$next/holding"
  add_missing "$scratch/examples" "$next"
  restore_key "$next/setup.key"
  start_redis
  prove_in_drill
  restore_step note-backup
  stop_redis
  add_missing "$scratch/keys" "$keys_dir"
  restore_step finish-restore
  remember_backup
  restore_step say-restored "$items"
}
