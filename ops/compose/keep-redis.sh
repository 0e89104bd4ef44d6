#!/bin/sh
# An older Redis cannot load the files of a newer one, and cannot be its replica. So if the compose files name an older
# minor version than the data needs, this script sets REDIS_IMAGE in .env. It removes that line when they have caught up.
#
#   sh keep-redis.sh [TAR]           for the data of this installation, or for TAR, a backup of Redis
#   sh keep-redis.sh --print [TAR]   changes nothing, and prints the image that opens this data
set -eu

# For data of Redis 8.6. Its earlier patches lack security fixes.
NEWEST_8_6=redis:8.6.10
MARK=' # An older Redis cannot read the data, see docs/operations.md'
IMAGE_SETTING="REDIS_IMAGE=\(.*\)${MARK}[[:space:]]*"
# A rollback to 1.0.0 or earlier has left this file, which pins the image of Redis. REDIS_IMAGE takes its place.
FILE=docker-compose.kept-redis.yml
FILE_SETTING="COMPOSE_FILE=[$]{COMPOSE_FILE:-.*}:${FILE}[[:space:]]*"
HEADER_BYTES=40

fail() { echo "keep-redis: $*" >&2; exit 1; }
# Of the official images on standard input. The version of any other image is the operator's choice.
newest() { grep -E '^redis:[0-9]+\.[0-9]' | sort -t . -k 1.7,1n -k 2,2n -k 3,3n | tail -n 1; }
line_of() { echo "$1" | awk -F '[:.]' '/^redis:[0-9]+\.[0-9]/ { print $2 * 1000 + $3 }'; }
# is_older A B: whether both are official images, and A has the lower minor version.
is_older() { set -- "$(line_of "$1")" "$(line_of "$2")" && [ -n "$1" ] && [ -n "$2" ] && [ "$1" -lt "$2" ]; }
patched() { case $1 in redis:8.6.[0-9]) printf '%s\n' "$1" "$NEWEST_8_6" | newest ;; *) echo "$1" ;; esac; }

config() { docker compose --profile '*' config 2>/dev/null; }
# A line "SERVICE IMAGE" for each service.
images() { awk '/^  [^ ]+:$/ { service = substr($1, 1, length($1) - 1) } /^    image: / { print service, $2 }'; }
of_nodes() { sed -nE 's/^redis-[0-9-]+ //p'; }
node_image() { images | of_nodes | head -n 1; }
configured() { config | node_image; }
configured_with() { env "REDIS_IMAGE=$1" docker compose --profile '*' config 2>/dev/null | node_image; }

# --- which Redis has written the data ---

# Reads the beginning of RDB files. A file without the preamble has only commands, which all our versions know.
writers() { LC_ALL=C tr -cs 'A-Za-z0-9.-' ' ' | grep -oE 'REDIS[0-9]{4} redis-ver [0-9.]+' | sed 's/.* /redis:/'; }
of_backup() {
  tar -tf "$1" | grep '\.base\.rdb$' | while read -r base; do tar -xOf "$1" "$base" 2>/dev/null | head -c "$HEADER_BYTES"; done | writers
}
# Not the image that "ps" shows, which is only an id once a pull has moved its tag.
of_containers() {
  format='{{index .Config.Labels "com.docker.compose.service"}} {{.Config.Image}}'
  { docker compose ps --all --quiet "$@" | xargs docker inspect --format "$format"; } 2>/dev/null | of_nodes
}
of_volumes() {
  project=$(printf '%s\n' "$definitions" | sed -n 's/^name: //p' | tr -d '"')
  for volume in $(docker volume ls --quiet --filter "label=com.docker.compose.project=$project" | grep -E '_redis(-[0-9]+)+$'); do
    docker run --rm --network none --user 0 --volume "$volume:/found:ro" "$before" \
      sh -c "head -qc $HEADER_BYTES /found/appendonlydir/*.base.rdb 2>/dev/null" </dev/null || true
  done | writers
}
of_installation() {
  # A node that keeps restarting may be one that cannot read its volume.
  if ! of_containers | grep . || [ -n "$(of_containers --status restarting)" ]; then of_volumes; fi
}

# --- .env ---

# remove_setting PATTERN
remove_setting() {
  grep -qsx "$1" .env || return 0
  cp -p .env .next.env
  grep -vx "$1" .env >.next.env || true
  mv .next.env .env
}
add_setting() {
  [ ! -s .env ] || [ -z "$(tail -c 1 .env)" ] || echo >>.env
  (umask 077 && printf '%s\n' "$1" >>.env)
}

keep_with_setting() {
  # Without our line, but with one of the operator.
  if [ -n "$kept" ]; then offered=$(configured_with "${REDIS_IMAGE:-$own}"); else offered=$before; fi
  if ! is_older "$offered" "$needed"; then
    # Our line stays if the operator has put an image of another registry there.
    [ -z "$kept" ] || remove_setting "$IMAGE_SETTING"
    return
  fi
  needed=$(patched "$needed")
  [ -z "$own${REDIS_IMAGE+set}" ] && [ "$(configured_with "$needed")" = "$needed" ] ||
    fail "$offered cannot read the data. Choose $needed in REDIS_IMAGE, or in your own compose file (docs/operations.md#redis-versions)"
  [ "$needed" != "$kept" ] || return 0
  remove_setting "$IMAGE_SETTING"
  add_setting "REDIS_IMAGE=$needed$MARK"
  echo "keep-redis: Redis uses $needed, because $offered cannot read its data: added REDIS_IMAGE to .env"
}

is_print=
if [ "${1:-}" = --print ]; then is_print=yes && shift; fi
[ $# -eq 0 ] || [ -r "$1" ] || fail "$1 cannot be read"
if [ -z "$is_print" ] && grep -qsx "$FILE_SETTING" .env; then
  # After an error, nothing would take its place.
  [ ! -e "$FILE" ] || config >/dev/null || exit 0
  remove_setting "$FILE_SETTING"
  grep -qsF "$FILE" .env || rm -f "$FILE"
fi
# The caller reports an error in the compose files or .env.
definitions=$(config) || exit 0
before=$(printf '%s\n' "$definitions" | node_image)
kept=$(sed -n "s|^$IMAGE_SETTING\$|\1|p" .env 2>/dev/null | newest)
own=$(grep -svF "REDIS_IMAGE=$kept$MARK" .env | sed -nE "s/^($(printf '\357\273\277'))?[[:space:]]*(export[[:space:]]+)?REDIS_IMAGE[[:space:]]*[=:][[:space:]]*[\"']?([^\"'[:space:]]*).*/\3/p" | tail -n 1)
needed=$({ echo "$kept" && if [ $# -gt 0 ]; then of_backup "$1"; else of_installation; fi; } | newest)

if [ -n "$is_print" ]; then
  if is_older "$before" "$needed"; then patched "$needed"; else echo "$before"; fi
  exit
fi
keep_with_setting
