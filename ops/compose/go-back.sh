# The steps of "update.sh --back". It reads this file, and has the functions that are not defined here.
# shellcheck shell=sh disable=SC2034,SC2154

CHECK=src/app/check-going-back.ts

# release_of COMMIT: the last release that it contains. Only that one says for certain what the commit can read.
release_of() {
  for number in $(sed -n 's/^## \([0-9.]*\)$/\1/p' CHANGELOG.md); do
    if released=$(commit_of "$number") && git merge-base --is-ancestor "$released" "$1"; then
      printf '%s\n' "$number"
      return
    fi
  done
  return 1
}

# check_out COMMIT: moves $branch there, if there is one, so that "git pull" works afterwards.
check_out() { git checkout --quiet --detach && git checkout --quiet ${branch:+-B "$branch"} "$1"; }

# Asks a running instance, because it knows what it has written.
check_data() { docker compose exec -T api node "$CHECK" "$release" </dev/null; }

# The previous release runs push workers only with their profile.
keep_pushing() {
  printf '%s\n' "$containers" | grep -q '^push ' || return 0
  ! docker compose config --services | grep -qx push || return 0
  profiles=$(setting COMPOSE_PROFILES)
  # On three machines, the check of .env wants the variable, and not its value.
  [ -z "$(setting HOST_ADDRESS)" ] || profiles=$(printf %s "$profiles" | sed "s/$(setting HOST_ADDRESS)/\$HOST_ADDRESS/")
  ! printenv COMPOSE_PROFILES >/dev/null || fail 'add "push" to COMPOSE_PROFILES in your shell; nothing was changed'
  printf '\nCOMPOSE_PROFILES=%s\n' "${profiles:+$profiles,}push" >>.env
  say "added \"push\" to COMPOSE_PROFILES in .env, because $release would push nothing without it"
}

# On three machines, the previous release looks for held webhooks only with HOLD_URL.
check_held() {
  [ -n "$(setting HOST_ADDRESS)" ] && [ -z "$(setting HOLD_URL)" ] || return 0
  [ -z "$(docker compose exec -T api find /holding -path '/holding/held/*' -type f </dev/null)" ] ||
    fail "this machine holds webhooks that $release would not save: run this again when \"./items status\" shows none"
}

check_older_version() {
  keep_pushing
  keep_redis
  check_settings
  confirm --redis
  get_image
  quietly "$release rejects a setting or a file in keys/: remove what it does not know; nothing was changed" \
    docker compose run --rm --no-deps -T api node src/main.ts --check
}

# Services that the older version does not have. Left running, they would go on changing the data.
remove_newer_services() {
  known=$(docker compose --profile '*' config --services)
  removed=$(printf '%s\n' "$containers" | while read -r service id; do
    printf '%s\n' "$known" | grep -qxF -e "$service" || { docker stop "$id" >/dev/null && docker rm "$id" >/dev/null && echo "$service"; }
  done)
  [ -z "$removed" ] || say "removed, because $release does not have it: $(printf %s "$removed" | tr '\n' ' ')"
}

# Since the first check, the newer version has gone on writing.
check_data_again() {
  check_held
  check_data || fail "the newer version continues${removed:+; \"docker compose up --wait\" starts what was removed}"
}

# The keepers of a release without the fence cannot open a level for a new master.
lift_fence() {
  [ -z "$is_managed$is_small" ] && [ ! -e ops/redis/lift-fence.sh ] || return 0
  quietly 'the fence is off at some Redis nodes; run this again, or turn it on again with "./items apply"' \
    docker compose run --rm -T --no-deps -e OPS_REDIS=/ops/redis operator sh -c "$(cat "$scripts/../redis/lift-fence.sh")"
}

replace_by_older() {
  check_older_version
  remove_newer_services
  check_data_again
  lift_fence
  replace_instances
  replace_redis 'the instances run the older version; correct the cause and run this again'
  replace_others
}

# IMAGE in .env names the older version already.
back_up_newer() { back_up "IMAGE=$(running_image api)"; }

check_running_version() {
  check_redis
  say "checking whether $release can use the data"
  check_data || fail 'nothing was changed'
  containers=$(docker compose ps --all --format '{{.Service}} {{.ID}}')
}

# go_back_unpacked VERSION: "./items update" has unpacked its files already, and runs a copy of the later scripts.
go_back_unpacked() {
  release=$1
  check_running_version
  back_up_newer
  replace_by_older
  say done
}

go_back() {
  commit=$(commit_of "$1") || fail "there is no version $1; CHANGELOG.md lists them, and a shallow clone needs \"git fetch --unshallow\""
  direction=$(direction_to_commit "$commit") || fail 'nothing was changed'
  [ "$direction" = back ] || fail "$1 is not earlier than the version that runs, so update without --back; nothing was changed"
  release=$(release_of "$commit") || fail "$1 is older than the first release; nothing was changed"
  is_within_rollback "$release" || fail 'nothing was changed'
  check_running_version
  back_up_newer

  copy=$(mktemp -d)
  trap 'rm -rf "$copy"' EXIT
  cp -R "$scripts" "$scripts/../items" "$scripts/../redis" "$copy"
  scripts=$copy/compose
  head=$(git rev-parse HEAD)
  former_branch=$(git symbolic-ref --quiet --short HEAD || true)
  # A branch with commits of its own stays where it is, because "git pull" would not bring them back.
  if git merge-base --is-ancestor HEAD '@{upstream}' 2>/dev/null; then branch=$former_branch; fi
  if [ -n "$branch" ]; then newer=$head; else newer=${former_branch:-$head}; fi
  check_out "$commit" || fail 'nothing was changed'

  replace_by_older
  if [ -n "$branch" ]; then again='git pull'; else again="git checkout $newer"; fi
  say "done; this directory is at $1 now. To update again: $again && sh ops/compose/update.sh"
}
