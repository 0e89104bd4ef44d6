#!/bin/sh
# An older Redis cannot load the files of a newer one, and cannot be its replica. So if the compose files name an older
# minor version than the one that runs, this script adds a file that keeps the running image. Otherwise it removes that file.
# update.sh runs it in both directions.
set -eu

FILE=docker-compose.kept-redis.yml
OUR_SETTING="COMPOSE_FILE=[$]{COMPOSE_FILE:-.*}:$FILE"
# For awk: the minor version of an image as a number, such as 8006 for redis:8.6.3.
LINE_OF='function lineOf(image, parts) { split(image, parts, /[:.]/); return parts[2] * 1000 + parts[3] }'

# Prints the services that would get an older Redis than $running, each with that image.
overrides() {
  docker compose --profile '*' config 2>/dev/null | awk -v running="$running" "$LINE_OF"'
    /^  [^ ]+:$/ { service = $0 }
    /^    image: redis:[0-9]+\.[0-9]/ && lineOf($2) < lineOf(running) { print service " { image: \"" running "\" }" }'
}

if grep -qsx "$OUR_SETTING" .env; then
  cp -p .env .next.env
  grep -vx "$OUR_SETTING" .env >.next.env || true
  mv .next.env .env
fi
grep -qsF "$FILE" .env || rm -f "$FILE"

# Not the image that "ps" shows, which is only an id once a pull has moved its tag.
format='{{index .Config.Labels "com.docker.compose.service"}} {{.Config.Image}}'
running=$({ docker compose ps --quiet | xargs docker inspect --format "$format"; } 2>/dev/null | awk "$LINE_OF"'
  /^redis-[0-9-]+ redis:[0-9]+\.[0-9]/ && lineOf($2) > lineOf(newest) { newest = $2 }
  END { print newest }')
[ -n "$running" ] || exit 0
kept=$(overrides)
[ -n "$kept" ] || exit 0

printf '# Written by a rollback, because an older Redis cannot read the data. A later update removes it.\nservices:\n%s\n' "$kept" >"$FILE"
files=docker-compose.yml
[ ! -f docker-compose.override.yml ] || files=$files:docker-compose.override.yml
[ ! -s .env ] || [ -z "$(tail -c 1 .env)" ] || echo >>.env
# shellcheck disable=SC2016 # Compose fills in the value of an earlier line
printf 'COMPOSE_FILE=${COMPOSE_FILE:-%s}:%s\n' "$files" "$FILE" >>.env
if [ -n "$(overrides)" ]; then
  echo "update: COMPOSE_FILE in your shell hides the one in .env; move it there" >&2
  exit 1
fi
echo "update: Redis keeps the image $running, because an older one cannot read its data: added $FILE to .env"
