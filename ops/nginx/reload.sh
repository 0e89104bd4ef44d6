#!/bin/sh
# Loads another nginx.conf from standard input. The container has the file that it started with, even if it was replaced
# since. Does nothing if nothing changed, because a reload closes idle connections, and a request on its way there fails.
#
#   docker compose exec -T nginx sh /ops/nginx/reload.sh <nginx.conf
set -eu

run=/tmp/nginx
cat >"$run/conf/new.conf"
# start.sh writes the same for what it loads.
changed=$(cat "$run/conf/new.conf" "$run"/conf/entry/* /ops/nginx/*.own.conf 2>/dev/null | cksum)
if [ "$changed" = "$(cat "$run/loaded" 2>/dev/null)" ]; then
  rm "$run/conf/new.conf"
  exit 0
fi
# In the same directory, because it includes the folder "entry" there.
if ! checked=$(nginx -t -p "$run/" -c "$run/conf/new.conf" -g "pid $run/check.pid;" 2>&1); then
  printf '%s\n' "$checked" >&2
  rm "$run/conf/new.conf"
  exit 1
fi
mv "$run/conf/new.conf" "$run/conf/nginx.conf"
kill -HUP "$(cat "$run/nginx.pid")"
printf '%s\n' "$changed" >"$run/loaded"
