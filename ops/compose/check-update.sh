#!/bin/sh
# Says which changes affect this installation, and asks before those that lose something or cannot be undone. It changes nothing.
#
#   sh check-update.sh [--redis]      --redis: only the image of Redis, without asking the new image of the service
#
#   ON_LOSS     "go-on" does not ask. Otherwise it asks in a terminal, and stops without one
#   NEW_FILES   the folder with the files of the new version, if update.sh has not prepared this directory for them
set -eu
# shellcheck source=/dev/null
. "$(dirname "$0")/../items/common.sh"

# The exit code of src/operator/check-update.ts for such a change.
NEEDS_CONSENT=4

say() { printf 'update: %s\n' "$*"; }

# The compose files as the update will use them. keep-redis.sh edits .env, so it gets a copy of the directory.
planned_config() (
  if [ -n "${NEW_FILES:-}" ]; then
    preview=$(mktemp -d) || exit
    trap 'rm -rf "$preview"' EXIT
    mkdir "$preview/.here"
    # .env and the operator's compose files can also name what is beside this directory.
    for path in "$NEW_FILES"/ops "$NEW_FILES"/*.yml "$PWD"/* "$PWD"/.[!.]* "$PWD"/../*; do
      case $path in "$PWD"/../*) copy=$preview/${path##*/} ;; *) copy=$preview/.here/${path##*/} ;; esac
      [ -e "$path" ] && [ ! -e "$copy" ] || continue
      case $copy in */.here/*.env | */.here/*.yml) cp "$path" "$copy" ;; *) ln -s "$path" "$copy" ;; esac
    done
    cd "$preview/.here" && sh ops/compose/keep-redis.sh >/dev/null || exit
  fi
  docker compose config
)

# line_of IMAGE: such as redis:8.2. Only within such a line can each version read the data of the others.
line_of() { printf '%s\n' "${1##*/}" | sed -E 's/^([^:]+:[0-9]+\.[0-9]+).*/\1/'; }

redis_changes() {
  for node in $(redis_nodes); do
    now=$(running_image "$node") || return
    next=$(printf '%s\n' "$config" | image_in "$node")
    if [ -z "$next" ] || [ "$now" = "$next" ]; then continue; fi
    if [ "$(line_of "$now")" = "$(line_of "$next")" ]; then
      echo "Changes: Redis gets the image $next instead of $now. The format of its data stays."
    else
      echo "Cannot be undone: Redis changes from $now to $next. A rollback cannot undo this, because $now may not read the data and later backups. To stay with it, set REDIS_IMAGE=$now in .env."
    fi
  done
}

leftovers() {
  [ -z "$(find backups -maxdepth 1 -name 'items-*Z.tar' 2>/dev/null)" ] ||
    echo 'Changes: updates no longer delete backups/items-*.tar. Delete these files yourself when you no longer need them.'
  grafana=$(docker compose ps --all --format '{{.Name}}' | grep -e '-grafana-1$') || return 0
  printf '%s\n' "$config" | grep -qx '  grafana:' ||
    echo "Changes: the service grafana is gone. Remove its profile and GRAFANA_PORT from .env, and run: docker rm --force $grafana"
}

new_defaults() {
  running | grep -qx push || [ -n "$(setting SMALL)" ] || [ "$(setting PUSH_WORKERS)" = 0 ] ||
    echo 'Changes: push workers now run without a profile, and deliver what waits for them. If this is a copy that must not push, set PUSH_WORKERS=0 in .env.'
  [ -z "$(setting HOST_ADDRESS)$(setting REDIS_URL)" ] || [ -n "$(setting ARCHIVE_URL)$(setting ARCHIVE)" ] ||
    echo 'Changes: the update stops until .env has a location for the archive in ARCHIVE_URL, or ARCHIVE=none.'
}

if [ "${1:-}" != --redis ]; then
  has_compose_files
  sh "$(dirname "$0")/check-running.sh"
fi
# shellcheck disable=SC2034 # read by "setting"
settings=$(docker compose config --environment)
config=$(planned_config)
changes=$(redis_changes)
changes=$(printf %s "$changes" | sort -u)
code=0
if [ "${1:-}" = --redis ]; then
  [ -z "$changes" ] || printf '%s\n' "$changes"
else
  from=$(instance_version)
  say "checking what changes since $from for this installation"
  tls=$(setting TLS_DIR)
  find -L "${tls:-tls}" -name '*.key' -perm -004 2>/dev/null | while IFS= read -r key; do
    say "warning: every user of this machine can read $key. Run: chmod 600 '$key'"
  done
  changes=$({ printf '%s\n' "$changes" && leftovers && new_defaults; } | grep . || true)
  docker compose --progress quiet run --rm --no-deps -T api node src/operator/main.ts check-update "$from" "$changes" </dev/null || code=$?
  [ "$code" -eq 0 ] || [ "$code" -eq "$NEEDS_CONSENT" ] || exit "$code"
fi

case $changes in *'Cannot be undone'*) ;; *) [ "$code" -ne 0 ] || exit 0 ;; esac
if [ "${ON_LOSS:-}" = go-on ]; then exit 0; fi
if [ -t 0 ]; then
  printf 'A change above loses something, or cannot be undone. Go on? [y/N] '
  read -r answer
  case $answer in [yY] | [yY]es) exit 0 ;; *) exit 1 ;; esac
fi
say 'a change above loses something, or cannot be undone. To go on anyway, add --yes' >&2
exit 1
