#!/bin/sh
# Replaces every Sentinel and Redis node without client errors, one after the other: Sentinels, replicas, then the
# former master after a switchover. New containers have the image and settings of the compose file. The volumes keep the
# data.
#
#   sh ops/compose/restart-redis.sh      in the directory of docker-compose.yml; with three machines, on one after the other
#
# --changed: only those that run with another image, other settings or other files than this directory has.
#
# In a Redis Cluster, the replicas of all shards come first, then each former master. In the small deployment, webhooks are held
# while its only node restarts, and other requests wait or get 503.
#
# Continues only when the deployment is healthy (ops/redis/settled.sh), and stops otherwise. Run it again to continue.
set -eu
case ${1:-} in --help | -h) sed -n '2,/^set /s/^# \{0,1\}//p' "$0" && exit ;; esac

# Attempts to move the master. On a busy machine, a replica can lag at the moment of the check.
MOVES=3

say() { printf 'restart-redis: %s\n' "$*"; }
fail() { say "$*" >&2; exit 1; }
trap 'fail "stopped; to go on, run it again"' INT TERM HUP
operator() { docker compose run --rm -T --no-deps operator sh "$@" </dev/null 2>&1; }
# ask HOST:PORT COMMAND…: the lines of the reply.
ask() { docker compose run --rm -T --no-deps operator sh /ops/redis/cli.sh "$@" </dev/null 2>/dev/null | tr -d '\r'; }
settle() {
  [ -n "$is_small" ] || operator /ops/redis/settled.sh || fail 'not all Redis nodes and Sentinels are ready: nothing else is restarted; fix that and run this again'
}
port_of() { case $1 in sentinel-*) echo 26379 ;; *) echo 6379 ;; esac; }
# is_current SERVICE: whether a restart would change nothing. The server itself says which files it has read, see version.sh.
is_current() {
  [ "$only" = --changed ] || return 1
  case $(docker compose --dry-run up --detach --no-deps "$1" 2>&1) in
    *Recreate*) return 1 ;;
    *Running*) [ -n "$version" ] && ask "$1:$(port_of "$1")" acl users | grep -qxF "version-$version" ;;
    *) return 1 ;;
  esac
}
renew() {
  say "restarting $1, then waiting until all are in sync"
  output=$(docker compose up --detach --wait --no-deps --force-recreate "$1" 2>&1) || {
    printf '%s\n' "$output" | tail -n 3 >&2
    fail "$1 did not become healthy, see \"docker compose logs $1\"; fix that and run this again"
  }
  settle
}
# master SERVICE: the compose service that is master; in a Redis Cluster, "another" if this one is not. Call it when the deployment
# is healthy, so that all agree.
master() {
  if [ -z "$sentinels" ]; then
    case $(ask "$1:6379" role | head -n 1) in
      master) printf '%s\n' "$1" ;;
      slave) echo another ;;
      *) fail "$1 does not respond, so it could be the master" ;;
    esac
    return
  fi
  named=$(ask "${sentinels%%
*}:26379" sentinel get-master-addr-by-name items | head -n 1)
  printf '%s\n' "$named" | grep -xE 'redis-[0-9]+' || fail "the master \"$named\" is no service of the compose file"
}
# move SERVICE: makes another node master.
move() {
  if [ -n "$sentinels" ]; then operator /ops/redis/switchover.sh; return; fi
  # The third and fourth line are the address of its first replica, which can be on another machine.
  to=$(ask "$1:6379" role | sed -n '3{h;d;};4{H;g;s/\n/:/p;}')
  operator /ops/redis/switchover-shard.sh "$to"
}

# is_out SERVICE: whether it is a replica without the current data. After an upgrade, a former master cannot read a full
# copy from its newer successor. Restarting such a node makes nothing worse.
is_out() { ask "$1:6379" info replication | grep -qx 'master_link_status:down'; }

only=${1:-}
case $only in '' | --changed) ;; *) fail "unknown argument $only" ;; esac
environment=$(docker compose config --environment) ||
  fail 'the settings cannot be read: this needs Docker Compose 2.27.2 or later, and a valid .env; nothing was changed'
is_small=$(printf '%s\n' "$environment" | sed -n 's/^SMALL=//p')
# If it stays empty, all servers are restarted.
version=
if [ "$only" = --changed ]; then version=$(operator /ops/redis/version.sh | grep -xE '[0-9]+' || true); fi
if [ -n "$is_small" ]; then
  is_current redis-1 || renew redis-1
  exit
fi
services=$(docker compose config --services | sort)
sentinels=
# Those of a Redis Cluster on one machine have two numbers. There, the others are in the compose file, but do not run.
if ! nodes=$(printf '%s\n' "$services" | grep -E '^redis-[0-9]+-[0-9]+$'); then
  # On three machines, a Redis Cluster has no Sentinels.
  printf '%s\n' "$services" | grep -qx cluster || sentinels=$(printf '%s\n' "$services" | grep -E '^sentinel-[0-9]+$') ||
    fail 'no Sentinels are in the compose file'
  nodes=$(printf '%s\n' "$services" | grep -E '^redis-[0-9]+$') || fail 'no Redis nodes are in the compose file'
fi
settle
for service in $sentinels; do is_current "$service" || renew "$service"; done
# The master comes last. Ask each time who it is, because a failover can change it meanwhile.
later=
for service in $nodes; do
  ! is_current "$service" || continue
  now=$(master "$service")
  if [ "$service" = "$now" ]; then later="$later $service"; else renew "$service"; fi
done
for service in $later; do
  tries=$MOVES
  while :; do
    now=$(master "$service")
    [ "$service" = "$now" ] || break
    [ "$tries" -gt 0 ] || fail "the master was not moved, and $service is not restarted; run this again"
    tries=$((tries - 1))
    move "$service" || say 'the switchover was not completed'
    is_out "$service" || settle
  done
  renew "$service"
done
