# "update": gets the files of the other version, from its image or with git. ops/compose/update.sh does the rest.
# shellcheck shell=sh disable=SC2034,SC2154

verb_update() {
  wanted='' is_check='' wants_back=''
  export ON_LOSS=
  for word; do
    case $word in
      --check) is_check=yes ;;
      --yes) ON_LOSS=go-on ;;
      --back) wants_back=yes ;;
      --no-backup) export SKIPS_BACKUP=yes ;;
      -* | '') misuse "There is no option \"$word\"." ;;
      *) [ -z "$wanted" ] || misuse 'Name only one version.'; wanted=$word ;;
    esac
  done
  [ -z "$wants_back" ] || wanted=${wanted:-$(previous_in <package.json)}
  [ -z "$is_check" ] || ON_LOSS=go-on
  [ -n "$is_check" ] || is_running || start_stopped_instances
  need_running
  warn_of_load
  current=$(instance_version)
  if [ -f ops/unpacked ]; then update_from_image; else update_checkout; fi
}

# As they were, because an update asks an instance which version runs. Compose would use the files of the new version.
start_stopped_instances() {
  for stopped in $(docker compose ps --all --status exited --format '{{.Name}}' api | grep '[-_]api[-_][0-9]*$'); do
    docker start "$stopped" >/dev/null || fail "The stopped instance $stopped did not start. Run \"./items doctor\"."
    say "The stopped instance $stopped runs again."
  done
}

# Whether the options fit $direction.
check_direction() {
  if [ "$direction" = back ]; then
    [ -z "$is_check" ] || misuse '--check is for later versions. A rollback checks the data by itself.'
    say "Rolling back to $wanted."
  else
    [ -z "$wants_back" ] || misuse "$wanted is not earlier than the version that runs, $current. To update to it, leave out --back."
  fi
}

update_checkout() {
  if [ -n "$wanted" ]; then
    git fetch --quiet --tags || warn 'git could not fetch new versions.'
    commit=$(commit_of "$wanted") ||
      fail "There is no version $wanted. CHANGELOG.md lists them, and a shallow clone needs \"git fetch --unshallow\". Nothing was changed."
    direction=$(direction_to_commit "$commit")
    check_direction
    [ "$direction" = forward ] || exec sh ops/compose/update.sh --back "$wanted"
    if git merge-base --is-ancestor "$commit" HEAD; then
      [ "$(version_at "$commit")" = "$(version_at HEAD)" ] ||
        fail "This directory has $(version_at HEAD) already. Leave out the version, or first run: git checkout $commit"
    elif [ -n "$is_check" ]; then
      fail "$wanted was not checked, because this directory does not have it yet. First run: git merge --ff-only $commit"
    fi
  fi
  if [ -n "$is_check" ]; then
    say 'Checking the version in this directory. For a later one, run "git pull" first.'
    [ -n "$(setting IMAGE)" ] || compose build api
    NEW_FILES=$home sh ops/compose/check-update.sh
    return
  fi
  if [ -n "$wanted" ]; then
    git merge --ff-only "$commit" || fail 'git could not bring the new version. Nothing was changed.'
  elif git rev-parse --quiet --verify '@{upstream}' >/dev/null 2>&1; then
    git pull --ff-only --no-stat || fail 'git could not bring the new version. Nothing was changed.'
  fi
  sh ops/compose/update.sh
  say "The service runs version $(version_in <package.json)."
}

update_from_image() {
  [ -n "$wanted" ] || misuse "Name the version to update to. This is $current."
  former_image=$(setting IMAGE)
  case $wanted in
    */* | *:*) image=$wanted ;;
    *)
      # Tags of git begin with "v", and those of images usually do not.
      case ${former_image##*:} in v[0-9]*) tag=$wanted ;; *) tag=$(say "$wanted" | sed 's/^v\([0-9]\)/\1/') ;; esac
      image=$(say "${former_image%@*}" | sed 's|:[^:/]*$||'):$tag
      ;;
  esac
  refuse_shell_value IMAGE "$image"
  docker image inspect "$image" >/dev/null 2>&1 || docker pull "$image" || fail "The image $image could not be pulled. Nothing was changed."
  scratch=$(mktemp -d)
  at_exit 'rm -rf "$scratch"'
  docker run --rm --network none "$image" unpack >"$scratch/new.tar" 2>/dev/null </dev/null ||
    fail "$image does not carry the files of a deployment. Nothing was changed."
  mkdir "$scratch/new" && tar -C "$scratch/new" -xof "$scratch/new.tar"
  version=$(version_in <"$scratch/new/package.json")
  edited=$(sed 1d ops/unpacked | while read -r sum size path; do
    [ ! -e "$path" ] || [ "$(cksum <"$path")" = "$sum $size" ] || printf ' %s' "$path"
  done)
  [ -z "$edited" ] || fail "The update would overwrite your changes in:$edited. Move them to \"Files of your own\" (docs/install.md), and run: docker run --rm $former_image unpack | tar -x"

  set --
  # Two images with one version number have no order.
  direction=$(direction_to "$version" test -n "$wants_back")
  check_direction
  if [ "$direction" = back ]; then
    is_within_rollback "$version" || fail 'Nothing was changed.'
    # The steps of a rollback are those of the later version.
    cp -R ops/compose ops/items ops/redis "$scratch"
    scripts=$scratch/compose
    set -- --back-unpacked "$version"
  else
    IMAGE=$image NEW_FILES=$scratch/new sh "$scratch/new/ops/compose/check-update.sh" || fail 'Nothing was changed.'
    [ -z "$is_check" ] || return 0
    scripts=ops/compose
  fi
  { unpacked_paths && say ops/unpacked; } | tar -cf "$scratch/former.tar" -T -
  edit_env
  at_exit undo_unpacking
  unpack "$scratch/new.tar"
  set_setting IMAGE "$image"
  IS_CHECKED=all sh "$scripts/update.sh" "$@"
  keep_env
  say "The service runs version $version."
}

unpacked_paths() { sed 1d ops/unpacked | while read -r _ _ path; do [ ! -e "$path" ] || say "$path"; done; }
# unpack TAR: also removes our files that it lacks. The folders stay, because containers have mounted them.
unpack() {
  former_paths=$(unpacked_paths)
  (umask 022 && tar -xof "$1")
  say "$former_paths" | grep -vxF -e "$(tar -tf "$1")" | while read -r path; do rm -f "$path"; done
}
# The directory must match the instances, or the next "docker compose up" would replace them all at once.
undo_unpacking() {
  [ -n "$is_env_edited" ] || return 0
  if docker compose ps --format '{{.Image}}' api | grep -qxF -e "$image"; then
    keep_env
    say "items: The update is not finished. Correct the cause, and run \"./items update $wanted\" again." >&2
  else
    unpack "$scratch/former.tar"
    say "items: Version $current continues, and this directory has its files again." >&2
  fi
}
