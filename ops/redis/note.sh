#!/bin/sh
# Tells the service when the last backup or restore drill was, for its status. Run it on the host of any node.
#
#   sh note.sh backup|drill SECONDS [HOST:PORT]      SECONDS since 1970; the master, if it is known
#
# REDIS_DIR, REDIS_KEY_PREFIX, SECRETS, TLS: as for start-redis.sh.
set -eu

case ${1:-}:${2:-} in backup:[0-9]* | drill:[0-9]*) ;; *) echo 'note: expected "backup" or "drill", and a time' >&2; exit 1 ;; esac
# shellcheck disable=SC2034 # read by ask.sh
role=replication
# shellcheck source=/dev/null
. "$(dirname "$0")/ask.sh"

started_with() { sed -n "s/^replica-announce-$1 \"*\([^\"]*\)\"*\$/\1/p" "${REDIS_DIR:-/data}/node.conf"; }
node=${3:-$(started_with ip):$(started_with port)}
# This node, its master, and in a Redis Cluster the master that has the key.
for _ in 1 2 3; do
  noted=$(ask_patiently "$node" hset "${REDIS_KEY_PREFIX:-}meta:{0}" "$1" "$2" | head -n 1)
  case $noted in
    0 | 1) exit 0 ;;
    MOVED*) node=${noted##* } ;;
    READONLY*) node=$(ask_patiently "$node" info replication | sed -nE 's/^master_(host|port)://p' | paste -sd : -) ;;
  esac
done
printf 'note: %s: %s\n' "$node" "${noted:-no answer}" >&2
exit 1
