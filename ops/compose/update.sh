#!/bin/sh
# Brings all containers to the version of this directory, in an order in which clients notice nothing:
#
#   git pull && sh ops/compose/update.sh      in the directory of docker-compose.yml; with three machines, on one after the other
#   sh ops/compose/update.sh --back [COMMIT]  checks out the previous release, or this later commit, and rolls back to it
#   sh ops/compose/update.sh --apply          applies changed settings and files to the version that runs, without a backup
#
# First checks the settings and backs up the items. If something is wrong, it stops, and the old version continues: correct
# that and run it again. docs/operations.md describes it.
#
#   --yes         does not ask before a change that loses something or cannot be undone
#   --no-backup   makes no backup; only if you have a current one
#   BACKUP_DIR    where the backup goes. Of the backups of updates, the newest three stay    (./backups)
#   ON_LOSS       see check-update.sh. With IS_CHECKED, that script has run already
set -eu
case ${1:-} in --help | -h) sed -n '2,/^set /s/^# \{0,1\}//p' "$0" && exit ;; esac
scripts=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=/dev/null
. "$scripts/../items/common.sh"

say() { printf 'update: %s\n' "$*"; }
# What a failure must undo after --back has checked out the older version.
newer= branch= has_older_image=
fail() {
  # The older version has other scripts, and this one must be run again.
  if [ -n "$newer" ]; then
    check_out "$newer"
    sh "$scripts/keep-redis.sh" || true
    # Otherwise the next "docker compose up" would start the older version.
    [ -z "$has_older_image" ] || docker compose build >/dev/null 2>&1 || say 'run "docker compose build" before the next "up"' >&2
  fi
  say "$*" >&2
  exit 1
}
trap 'fail "stopped; to go on, run it again"' INT TERM HUP
# quietly MESSAGE COMMAND…: shows the output only if the command fails.
quietly() {
  message=$1
  shift
  output=$("$@" 2>&1 </dev/null) || { printf '%s\n' "$output" | tail -n 5 >&2; fail "$message"; }
}
# Prints the warnings of the last quiet command: those in the log of the service, of nginx and of Compose, and notes of our scripts.
show_warnings() {
  printf '%s\n' "$output" | grep -E '"level":"(warn|error)"|\[warn\]|level=warning|^(install-setup-key|check-settings): ' | sed 's/^/update: warning: /' >&2 || true
}

# --- steps of both directions ---

keep_redis() { sh "$scripts/keep-redis.sh" || fail 'Redis would get an older version; nothing was changed'; }

check_settings() {
  quietly 'the compose files or .env have an error; nothing was changed' docker compose config --quiet
  quietly 'nothing was changed' docker compose run --rm --no-deps -T secrets
  show_warnings
}

# Redis must be whole before a node restarts, so its parts start as they were. All others start when they are replaced.
start_stopped() {
  # Compose can neither start nor wait for a paused container.
  for paused in $(docker compose ps --all --status paused --quiet); do
    quietly 'a paused container did not continue' docker unpause "$paused"
  done
  stopped=$(docker compose ps --all --status exited --services | grep -E '^(redis-[0-9]|sentinel-|keeper)' || true)
  # shellcheck disable=SC2086 # one word per service
  [ -z "$stopped" ] || quietly 'Redis did not start' docker compose up --detach --wait --no-deps --no-recreate $stopped
}

check_redis() {
  [ -z "$is_managed" ] || return 0
  if [ -z "$is_small" ]; then
    say 'waiting until all Redis nodes are in sync'
    docker compose run --rm -T --no-deps operator sh /ops/redis/settled.sh </dev/null || fail 'nothing was changed'
  fi
  nodes=$(redis_nodes | grep .) || fail 'no Redis node runs here'
  # A node that restarts copies its data from the master.
  for node in $nodes; do
    data_kb=$(docker compose exec -T "$node" du -sk /data </dev/null | cut -f 1)
    needed_kb=$((2 * data_kb + 1000000))
    [ "$(docker compose exec -T "$node" df -Pk /data </dev/null | free_kb)" -gt "$needed_kb" ] ||
      fail "$node needs $((needed_kb / 1000)) MB of free disk space; nothing was changed"
  done
}

get_image() {
  if [ -n "$(setting IMAGE)" ]; then
    say 'pulling the image'
    quietly 'IMAGE in .env could not be pulled; nothing was changed' docker compose pull --policy missing
    pulled=$(docker compose run --rm --no-deps -T api cat package.json </dev/null | version_in)
    [ "$pulled" = "$(version_in <package.json)" ] ||
      fail "IMAGE in .env has version ${pulled:-unknown}: name the image of the version that you want; nothing was changed"
  else
    say 'building the image, which can take some minutes'
    has_older_image=$newer
    quietly 'the image could not be built; nothing was changed' docker compose build
  fi
}

# back_up [NAME=VALUE…]
back_up() {
  [ -z "${SKIPS_BACKUP:-}" ] || return 0
  say "making a backup in $backups"
  env "$@" sh "$scripts/back-up.sh" make "$backups" ||
    fail 'the backup failed; nothing was changed. BACKUP_DIR names another folder. If you have a current backup, you can add --no-backup'
}

# confirm [--redis]
confirm() { sh "$scripts/check-update.sh" "$@" || fail 'nothing was changed'; }

# replace_redis MESSAGE
replace_redis() {
  [ -z "$is_managed" ] || return 0
  say 'restarting the Sentinels and Redis nodes that run with other files or settings'
  sh "$scripts/restart-redis.sh" --changed || fail "$1"
}

replace_instances() {
  say 'replacing the instances'
  sh "$scripts/restart-instances.sh" || fail 'the old version continues; correct the cause and run this again'
  [ -n "$is_managed$is_small" ] || quietly 'the keepers did not start' docker compose up --detach --wait --no-deps keeper
}

replace_others() {
  say 'replacing what else has changed'
  # Only a changed nginx service gets a new container, which refuses connections for some seconds. Do not wait for feeds.
  quietly 'nginx did not start' docker compose up --detach --wait --no-deps --timeout 3 nginx
  docker compose exec -T nginx sh /ops/nginx/reload.sh <nginx.conf || fail 'nginx continues with its former configuration'
  count=$(docker compose ps --quiet api | grep -c .)
  # It has ended. If its settings have changed, some versions of Compose would stop all that depends on it to replace it.
  docker compose rm --force secrets >/dev/null 2>&1 || true
  quietly 'a container did not start, see "docker compose ps --all"' docker compose up --detach --wait --scale "api=$count"
  # These read their files only when they start, or after a signal.
  docker compose kill --signal HUP prometheus alertmanager >/dev/null 2>&1 || true
  docker compose restart alert-log >/dev/null 2>&1 || true
  # .env may have returned to the number with which Prometheus started, so that its container stayed.
  docker compose exec -T prometheus sh /etc/prometheus/start.sh --instances </dev/null >/dev/null 2>&1 || true
}

check_running() { sh "$scripts/check-running.sh" || fail 'nothing was changed'; }

# check_start MESSAGE
check_start() {
  quietly "$1" docker compose run --rm --no-deps -T api node src/main.ts --check
  show_warnings
  quietly 'the configuration of nginx has an error; nothing was changed' \
    docker compose run --rm --no-deps -T nginx sh /ops/nginx/start.sh -t
  show_warnings
}

apply() {
  check_running
  # Scripts that apply a new image of Redis must go on working.
  [ -t 0 ] || export ON_LOSS=go-on
  confirm --redis
  check_start 'the service rejects a setting; nothing was changed'
  start_stopped
  replace_redis 'the instances were not changed'
  # Instances also read the files of secrets only when they start.
  replace_instances
  replace_others
}

update() {
  check_running
  keep_redis
  check_settings
  start_stopped
  check_redis
  get_image
  [ -n "${SKIPS_BACKUP:-}" ] || say "it will make a backup in $backups, and at the end delete all but the newest three backups of updates"
  [ -n "${IS_CHECKED:-}" ] || confirm
  check_start 'the new version rejects a setting; nothing was changed'
  back_up
  # Newer instances can need permissions that older Redis nodes do not give. The newer nodes also serve older instances.
  replace_redis 'the instances were not changed'
  replace_instances
  replace_others
  # Not earlier, or repeated attempts would delete the backup from before the first one.
  [ -n "${SKIPS_BACKUP:-}" ] || sh "$scripts/back-up.sh" delete-older "$backups" || say "warning: older backups in $backups were not deleted" >&2
  say done
}

[ -f docker-compose.yml ] || fail 'run it in the directory of docker-compose.yml'
backups=${BACKUP_DIR:-./backups}
for word; do
  shift
  case $word in --yes) export ON_LOSS=go-on ;; --no-backup) SKIPS_BACKUP=yes ;; *) set -- "$@" "$word" ;; esac
done
case $#:${1:-} in
  0: | 1:--apply | [12]:--back | 2:--back-unpacked) ;;
  *) fail "unknown arguments: $*" ;;
esac
has_compose_files || fail 'nothing was changed'
# shellcheck disable=SC2034 # read by "setting"
settings=$(docker compose config --environment) ||
  fail 'the settings cannot be read: this needs Docker Compose 2.27.2 or later, and a valid .env; nothing was changed'
running | grep -qx api || fail 'no instance runs here; "docker compose up --wait" starts the version of this directory'
is_managed=$(setting REDIS_URL)
is_small=$(setting SMALL)
if [ $# -eq 0 ]; then
  update
elif [ "$1" = --apply ]; then
  say() { printf 'apply: %s\n' "$*"; }
  apply
else
  # shellcheck source=/dev/null
  . "$scripts/go-back.sh"
  if [ "$1" = --back ]; then go_back "${2:-$(previous_in <package.json)}"; else go_back_unpacked "$2"; fi
fi
