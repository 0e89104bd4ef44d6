#!/bin/sh
# Refuses the data of a later Redis if the Redis here cannot read it, which would only log "Can't handle RDB format version".
#
#   sh check-format.sh DIR      DIR has the folder appendonlydir. REDIS_SERVER: see ask.sh
set -eu

for base in "$1"/appendonlydir/*.base.rdb; do
  case $(head -c 9 "$base" 2>/dev/null) in
    REDIS0011) needed='Redis 7.2' image=redis:8.2.13 too_old='7\.0' ;;
    REDIS0012) needed='Redis 7.4' image=redis:8.2.13 too_old='7\.[02]' ;;
    REDIS0013) needed='Redis 8.6' image=redis:8.6.10 too_old='(7|8\.[0-4])' ;;
    REDIS001[4-9]) needed='a Redis after 8.6' image=redis:VERSION too_old='(7|8\.[0-4])' ;;
    *) continue ;;
  esac
  ours=$("${REDIS_SERVER:-redis-server}" --version 2>/dev/null | sed -n 's/^Redis server v=\([0-9.]*\).*/\1/p')
  echo "$ours" | grep -qE "^$too_old\." || continue
  echo "check-format: refused: this data needs $needed, and this is Redis $ours. The data is unchanged. With Compose, set \
REDIS_IMAGE=$image in .env. With Helm, set images.redis=$image. Without containers, name that redis-server in REDIS_SERVER. \
In place of the standalone image, use Compose. See docs/operations.md#redis-versions" >&2
  exit 1
done
