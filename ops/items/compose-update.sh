# "update": gets the files of the other version, from its image or with git. ops/compose/update.sh does the rest.
# shellcheck shell=sh disable=SC2034,SC2154

version_in() { sed -n 's/^  "version": "\(.*\)",$/\1/p'; }
# is_before A B: whether version A is the earlier one.
is_before() { [ "$1" != "$2" ] && [ "$(printf '%s\n' "$1" "$2" | sort -t . -k 1,1n -k 2,2n -k 3,3n | head -n 1)" = "$1" ]; }

verb_update() {
  wanted='' is_check=''
  export ON_LOSS=ask
  for word; do
    case $word in
      --check) is_check=yes ;;
      --yes) ON_LOSS=go-on ;;
      --back) ;;
      -* | '') misuse "There is no option \"$word\"." ;;
      *) [ -z "$wanted" ] || misuse 'Name only one version.'; wanted=$word ;;
    esac
  done
  [ -z "$is_check" ] || ON_LOSS=go-on
  need_running
  warn_of_load
  current=$(docker compose exec -T api cat package.json </dev/null | version_in)
  if [ -f ops/unpacked ]; then update_from_image; else update_checkout; fi
}

update_checkout() {
  if [ -n "$wanted" ]; then
    git fetch --quiet --tags || warn 'git could not fetch new versions.'
    if ! git rev-parse --quiet --verify "v$wanted^{commit}" >/dev/null || is_before "$wanted" "$current"; then
      [ -z "$is_check" ] || misuse '--check is for later versions. A rollback checks the data by itself.'
      exec sh ops/compose/update.sh --back "$wanted"
    fi
  fi
  if [ -n "$is_check" ]; then
    say 'Checking the version in this directory. For a later one, run "git pull" first.'
    [ -n "$(setting IMAGE)" ] || compose build api
    sh ops/compose/check-update.sh
    return
  fi
  if [ -n "$wanted" ]; then
    git merge --ff-only "v$wanted" || fail 'git could not bring the new version. Nothing was changed.'
  elif git rev-parse --quiet --verify '@{upstream}' >/dev/null 2>&1; then
    git pull --ff-only || fail 'git could not bring the new version. Nothing was changed.'
  fi
  sh ops/compose/update.sh
  say "The service runs version $(version_in <package.json)."
}

update_from_image() {
  [ -n "$wanted" ] || misuse "Name the version to update to. This is $current."
  former_image=$(setting IMAGE)
  case $wanted in
    */* | *:*) image=$wanted ;;
    *) image=$(say "${former_image%@*}" | sed 's|:[^:/]*$||'):$wanted ;;
  esac
  refuse_shell_value IMAGE "$image"
  docker image inspect "$image" >/dev/null 2>&1 || docker pull "$image" || fail "The image $image could not be pulled. Nothing was changed."
  scratch=$(mktemp -d)
  at_exit 'rm -rf "$scratch"'
  docker run --rm --network none "$image" unpack >"$scratch/new.tar" 2>/dev/null </dev/null ||
    fail "$image does not carry the files of a deployment. Versions up to 0.5.0 need a git checkout. Nothing was changed."
  version=$(tar -xOf "$scratch/new.tar" package.json | version_in)
  edited=$(sed 1d ops/unpacked | while read -r sum size path; do
    [ ! -e "$path" ] || [ "$(cksum <"$path")" = "$sum $size" ] || printf ' %s' "$path"
  done)
  [ -z "$edited" ] || fail "The update would overwrite your changes in:$edited. Move them to \"Files of your own\" (docs/items.md), and run: docker run --rm $former_image unpack | tar -x"

  set --
  if is_before "$version" "$current"; then
    [ -z "$is_check" ] || misuse '--check is for later versions. A rollback checks the data by itself.'
    # The steps of a rollback are those of the later version.
    cp -R ops/compose "$scratch/scripts"
    scripts=$scratch/scripts
    set -- --back-unpacked "$version"
  else
    IMAGE=$image sh ops/compose/check-update.sh || fail 'Nothing was changed.'
    [ -z "$is_check" ] || return 0
    scripts=ops/compose
  fi
  { unpacked_paths && say ops/unpacked && ls docker-compose.kept-redis.yml 2>/dev/null || true; } | tar -cf "$scratch/former.tar" -T -
  edit_env
  at_exit undo_unpacking
  unpack "$scratch/new.tar"
  set_setting IMAGE "$image"
  IS_CHECKED=yes sh "$scripts/update.sh" "$@"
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
