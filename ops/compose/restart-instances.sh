#!/bin/sh
# Replaces every instance of the service without client errors: starts a new one, waits until it is ready, then stops an
# old one. New instances have the last built image and the current settings.
#
#   sh ops/compose/restart-instances.sh      in the directory of docker-compose.yml
#
# It ends with the number of INSTANCES in .env. Without that setting, it ends with as many as exist now, including stopped ones,
# and at least with the number in the compose files. Unhealthy instances are replaced first.
# If a new instance does not become healthy, the script shows its last log lines, removes it and stops; the old ones
# continue.
set -eu
case ${1:-} in --help | -h) sed -n '2,/^set /s/^# \{0,1\}//p' "$0" && exit ;; esac

# nginx refreshes the addresses after 2 s, see "resolver" in nginx.conf.
NGINX_LOOKS_SECONDS=4
WAIT_SECONDS=${WAIT_SECONDS:-300}

say() { printf 'restart-instances: %s\n' "$*"; }
fail() { say "$*" >&2; exit 1; }
running() { docker compose ps --quiet api; }
# lines_not_in LIST: the lines of standard input that are not in LIST.
lines_not_in() { grep -vxF -e "$1" || true; }
# state ID: healthy, unhealthy, starting, or "stopped" for one that has ended, even if it was started again.
state() {
  docker inspect --format '{{if or (gt .RestartCount 0) (not .State.Running)}}stopped{{else}}{{.State.Health.Status}}{{end}}' \
    "$1" 2>/dev/null || echo stopped
}

[ $# -eq 0 ] || fail 'it takes no argument; "./items scale N" sets the number of instances'
environment=$(docker compose config --environment) ||
  fail 'the settings cannot be read: this needs Docker Compose 2.27.2 or later, and a valid .env; nothing was changed'
old=$(running)
[ -n "$old" ] || fail 'no instance runs here; "docker compose up --wait" starts them'
count=$(printf '%s\n' "$old" | grep -c .)
wanted=$(docker compose config | sed -n '/^  api:$/,/^  [^ ]/s/^ *replicas: //p')
if printf '%s\n' "$environment" | grep -q '^INSTANCES=.'; then
  [ "${wanted:-0}" -gt 0 ] || fail 'INSTANCES in .env is 0: "docker compose up --wait" stops them all'
else
  # The containers of "docker compose run" have other names.
  existing=$(docker compose ps --all --format '{{.Name}}' api | grep -c '[-_]api[-_][0-9]*$') || existing=$count
  [ "${wanted:-0}" -ge "$existing" ] || wanted=$existing
fi

# "docker compose up" removes the old instances before it notices a mistake in .env.
check=$(docker compose run --rm --no-deps -T secrets 2>&1) ||
  { printf '%s\n' "$check" | tail -n 1 >&2; fail 'nothing was changed'; }

replaced=0
# At any exit, remove a new instance that is not ready.
end() {
  code=$?
  trap - EXIT INT TERM HUP
  [ "$code" -ne 0 ] || return 0
  for id in $(running | lines_not_in "$old"); do
    if [ "$(state "$id")" = healthy ]; then continue; fi
    docker logs --tail 5 "$id" >&2 || true
    docker rm --force "$id" >/dev/null
  done
  say "$replaced of $count are replaced, the others serve on; to go on, run it again" >&2
}
trap end EXIT
trap 'exit 1' INT TERM HUP

ill=$(for id in $old; do if [ "$(state "$id")" != healthy ]; then printf '%s\n' "$id"; fi; done)
for id in $ill $(printf '%s\n' "$old" | lines_not_in "$ill"); do
  # An extra instance is from a killed run, and is not replaced.
  if [ "$(running | grep -c .)" -le "$wanted" ]; then
    before=$(running)
    # Compose would start an old instance again that a killed run had stopped but not removed.
    for gone in $(docker compose ps --all --quiet api | lines_not_in "$before"); do
      docker rm --force "$gone" >/dev/null
    done
    output=$(docker compose up --detach --no-deps --no-recreate --scale "api=$((wanted + 1))" api 2>&1) ||
      { printf '%s\n' "$output" | tail -n 3 >&2; fail 'a new instance could not be started'; }
    # Not with --wait, which would also wait for an old, unhealthy instance.
    deadline=$(($(date +%s) + WAIT_SECONDS))
    for new in $(running | lines_not_in "$before"); do
      until now=$(state "$new") && [ "$now" = healthy ]; do
        if [ "$now" != starting ] || [ "$(date +%s)" -ge "$deadline" ]; then
          fail "a new instance did not become healthy, it is $now"
        fi
        sleep 0.5
      done
    done
    sleep "$NGINX_LOOKS_SECONDS"
  fi
  # The timeout is stop_grace_period in the compose file.
  docker stop "$id" >/dev/null
  docker rm "$id" >/dev/null
  replaced=$((replaced + 1))
  say "$replaced of $count"
done
