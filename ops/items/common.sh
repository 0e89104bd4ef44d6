# What ./items shares with the update scripts in ops/compose: settings, versions, and the direction of an update.
# shellcheck shell=sh disable=SC2034,SC2154

LF='
' CR=$(printf '\r')
# value_in LINES NAME: the value of the last line NAME=value. It starts no program, because a command calls it dozens of times.
value_in() {
  set -- "$LF$1" "$LF$2="
  case $1 in *"$2"*) ;; *) return 0 ;; esac
  set -- "${1##*"$2"}"
  set -- "${1%%"$LF"*}"
  printf '%s\n' "${1%"$CR"}"
}
# setting NAME: $settings has the output of "docker compose config --environment".
setting() { value_in "$settings" "$1"; }
# image_in SERVICE: reads the output of "docker compose config".
image_in() { sed -n "/^  $1:\$/,/^  [^ ]/s/^    image: //p"; }
running() { docker compose ps --services --status running; }
# The first master comes last.
redis_nodes() { running | grep -E '^redis-[0-9]+(-[0-9]+)?$' | sort -r; }
# running_image SERVICE: not the image that "ps" shows, which is only an id once a pull has moved its tag.
running_image() { docker inspect --format '{{.Config.Image}}' "$(docker compose ps --quiet "$1" | head -n 1)"; }
# Reads the output of "df -Pk".
free_kb() { awk 'NR == 2 { print $4 }'; }

# Reads a package.json.
version_in() { sed -n 's/.*"version": *"\([^"]*\)".*/\1/p' | head -n 1; }
# is_before A B: whether version A is the earlier one.
is_before() { [ "$1" != "$2" ] && [ "$(printf '%s\n' "$1" "$2" | sort -t . -k 1,1n -k 2,2n -k 3,3n | head -n 1)" = "$1" ]; }
# Reads a package.json: the only earlier release that can run beside it, and to which it rolls back.
previous_in() { sed -n 's/.*"previousRelease": *"\([^"]*\)".*/\1/p'; }
instance_version() { docker compose exec -T api cat package.json </dev/null | version_in | sed 's/[^0-9.].*//'; }

# is_within_rollback VERSION: says why not, for the version in this directory.
is_within_rollback() {
  set -- "$1" "$(previous_in <package.json)"
  is_before "$1" "$2" || return 0
  echo "A rollback goes only to the previous release, $2. For $1, restore a backup that it has made (docs/operations.md#when-a-rollback-is-refused)." >&2
  return 1
}

# has_compose_files: says what to do instead if COMPOSE_FILE names one of ours that no longer exists. Compose would only
# name the file. NEW_FILES as for check-update.sh.
has_compose_files() {
  lacks_file=
  for part_name in $({ printenv COMPOSE_FILE || grep -sE '^[^#]*COMPOSE_FILE[[:space:]]*[=:]' .env; } |
    sed 's/ #.*//' | grep -oE 'docker-compose\.(grafana|keys|replica|replica-tls|tls)\.yml'); do
    [ ! -e "${NEW_FILES:-.}/$part_name" ] || continue
    case $part_name in
      *.tls.yml) instead=' First run "sh ops/tls/make-certificates.sh tls", which keeps your certificates: without its tls/compose.env, TLS would be off.' ;;
      *.replica.yml) instead=' Add "replica" to COMPOSE_PROFILES instead.' ;;
      *) instead= ;;
    esac
    echo "$part_name no longer exists. Remove it from COMPOSE_FILE.$instead" >&2
    lacks_file=yes
  done
  [ -z "$lacks_file" ]
}

# commit_of VERSION: the hash of a release, or of what else git knows by this name. A clone can lack the tags, so the
# changelog names the commits.
commit_of() {
  named=$(awk -v heading="## ${1#v}" '/^## / { here = ($0 == heading) } here && /^Commit / { print substr($2, 1, 7) }' CHANGELOG.md)
  case $1 in [0-9]*.*.*) named=${named:-v$1} ;; esac
  git rev-parse --quiet --verify "${named:-$1}^{commit}"
}

# direction_to VERSION COMMAND…: "back" or "forward", from the version that runs. Several commits have the same number; for
# those, COMMAND says whether it is back.
direction_to() {
  running_version=$(instance_version) other_version=$1
  shift
  [ -n "$running_version" ] || { echo 'The instance does not say which version it runs. Try again when it is healthy.' >&2 && return 1; }
  if is_before "$other_version" "$running_version" || { [ "$other_version" = "$running_version" ] && "$@"; }; then echo back; else echo forward; fi
}
version_at() { git show "$1:package.json" | version_in; }
direction_to_commit() { direction_to "$(version_at "$1")" is_earlier_commit "$1"; }
# After "git pull", the directory is ahead of the instances. The commit that runs counts too, for an interrupted rollback.
is_earlier_commit() {
  running_commit=$(docker compose exec -T api cat COMMIT 2>/dev/null </dev/null) &&
    running_commit=$(git rev-parse --quiet --verify "$running_commit^{commit}") || running_commit=$(git rev-parse HEAD)
  git merge-base --is-ancestor "$1" "$running_commit" && [ "$1 $1" != "$running_commit $(git rev-parse HEAD)" ]
}
