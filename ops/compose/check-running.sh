#!/bin/sh
# Refuses to replace instances one by one if they are older than the previous release, because they cannot run beside this
# version. It changes nothing, and prints the commands for both other ways.
#
#   sh check-running.sh      in the directory of docker-compose.yml; NEW_FILES as for check-update.sh
set -eu
# shellcheck source=/dev/null
. "$(dirname "$0")/../items/common.sh"

previous=$(previous_in <"${NEW_FILES:-.}/package.json")
has_older=
# An interrupted update leaves instances of two versions.
for id in $(docker compose ps --quiet api); do
  version=$(docker exec "$id" cat package.json 2>/dev/null </dev/null | version_in)
  if [ -n "$version" ] && is_before "$version" "$previous"; then has_older=yes; fi
done
[ -n "$has_older" ] || exit 0

# shellcheck disable=SC2034 # read by "setting"
settings=$(docker compose config --environment)
image=$(setting IMAGE)
exec >&2
echo "update: the version that runs is older than $previous, and cannot run beside this one. Choose one of two ways."
echo
echo "Without a stop, update to $previous first:"
if [ -f ops/unpacked ]; then
  echo "  ./items update $previous && ./items update $image"
  prepare="docker run --rm $image unpack | tar -x && printf '\\nIMAGE=%s\\n' $image >>.env"
else
  commit=$(commit_of "$previous") || echo '  git fetch --unshallow --tags'
  here=$(git symbolic-ref --quiet --short HEAD || git rev-parse HEAD)
  echo "  git checkout ${commit:-v$previous} && ${image:+IMAGE=${image%:*}:$previous }sh ops/compose/update.sh"
  echo "  git checkout $here && ./items update"
  if [ -n "$image" ]; then prepare='docker compose pull --policy missing'; else prepare='docker compose build'; fi
fi
echo
echo 'Or make a backup (docs/backup.md#back-up-by-hand), stop all processes, and start this version:'
printf '  %s\n' "$prepare" \
  'sh ops/compose/keep-redis.sh && docker compose run --rm --no-deps -T secrets' \
  "docker compose --profile '*' stop && docker compose up --wait"
echo
echo 'Read docs/operations.md#from-an-older-release first, above all with several machines, or a handler in the network "outside".'
exit 1
