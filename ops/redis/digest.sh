#!/bin/sh
# Prints a summary of the items of a Redis node, to compare it with another node. Each partition has one line: its number,
# the number of its items, the id of the last saved item, a digest of its log and a digest of its index. Two nodes with the
# same output have the same items. Ignores items that are saved meanwhile. Items whose content has left Redis count only
# in the digest of the index. Changes nothing, and blocks the node for about 10 ms at a time. If there are stored sources or
# subscriptions, the line "setup" has their digest.
#
#   sh digest.sh HOST:PORT [FILE]
#   docker compose run --rm -T operator sh /ops/redis/digest.sh redis-2:6379
#
# FILE is an earlier output of this script; "-" is standard input. With it, the script ignores items that were saved later.
# So it prints the same output again, unless items were erased or forgotten or their content has left Redis since, or the configuration
# has changed.
#
# For a node of a Redis Cluster, it prints the partitions of its shard.
#
# The exit code is 1 if the index and the log of a partition have different numbers of items. REDIS_KEY_PREFIX: as for the
# service. SECRETS: directory of the role "operator", see make-secrets.sh.
set -eu

BUCKETS_PER_READ=32

here=$(cd "$(dirname "$0")" && pwd)
address=${1:?digest: host:port is missing}
prefix=${REDIS_KEY_PREFIX:-}
fail() { printf 'digest: %s\n' "$*" >&2; exit 1; }
cli() { sh "$here/cli.sh" "$address" "$@"; }
# read_all: sends the commands from standard input, and prints the replies. A replica in a Redis Cluster can be read only
# after READONLY. Other nodes reject that command, which does no harm.
read_all() { { printf '%s\n' readonly 'echo begin'; cat; } | cli | sed '1,/^begin$/d'; }
# read_one COMMAND…: the reply to one command. Its words must not contain spaces.
read_one() { printf '%s\n' "$*" | read_all; }
sha256() {
  if command -v sha256sum >/dev/null; then sha256sum; else shasum -a 256; fi | cut -d ' ' -f 1
}
load() {
  loaded=$(cli script load "$(cat "$here/$1")")
  case $loaded in *[!0-9a-f]* | '') fail "$address cannot load $1: $loaded" ;; esac
  printf '%s\n' "$loaded"
}
# last_of PARTITION: the id of the last saved item, even if it was erased; 0-0 if there was none.
last_of() {
  read_one xinfo stream "${prefix}items:{$1}" | awk '
    found { print; done = 1; exit } $0 == "last-generated-id" { found = 1 } /no such key/ { print "0-0"; done = 1; exit }
    END { if (!done) exit 1 }'
}
# expired_of PARTITION: the id of the newest item whose content has expired or is only in the archive; 0-0 if there is none.
expired_of() {
  id=$(read_one hmget "${prefix}counts:{$1}" expired trimmed | sort -t - -k 1,1n -k 2,2n | tail -n 1)
  printf '%s\n' "${id:-0-0}"
}
# log_of PARTITION TO EXPIRED: counts the items after the id EXPIRED, up to the id TO. Prints their number, the last id, and
# their digest.
log_of() {
  count=0 last=$3 digest=- more=more
  while [ "$more" = more ]; do
    answer=$(read_one evalsha_ro "$log_script" 1 "${prefix}items:{$1}" "($last" "$2" "$digest")
    # shellcheck disable=SC2086 # the fields of one line
    case $answer in [0-9]*' end' | [0-9]*' more') set -- "$1" "$2" $answer ;; *) fail "the log of partition $1: $answer" ;; esac
    count=$((count + $3)) last=$4 digest=$5 more=$6
  done
  printf '%s %s %s\n' "$count" "$2" "$digest"
}
# index_of PARTITION TO EXPIRED: lines with the number of entries and the digest of some buckets each.
index_of() {
  awk -v sha="$index_script" -v key="${prefix}index:{$1}:" -v to="$2 $3" -v buckets="$buckets" -v step="$BUCKETS_PER_READ" '
    BEGIN { for (b = 0; b < buckets; b += step)
      printf "evalsha_ro %s 1 \"%s\" %d %d %s\n", sha, key, b, (b + step < buckets ? b + step : buckets) - 1, to }' |
    read_all
}
# places: for each partition of this node, a line with its number, and the partitions and buckets of the data. Only data of the
# first release that no later version has used has them in one place.
places() {
  places_in_each | grep . || read_one hmget "${prefix}meta" partitions buckets | paste -s -d ' ' - |
    awk 'NF == 2 && $1 + 0 > 0 { for (p = 0; p < $1; p++) print p, $0 }'
}
places_in_each() {
  awk -v key="${prefix}meta" 'BEGIN {
    for (p = 0; p < 256; p++) printf "echo {%d}\nhmget %s:{%d} partitions buckets\n", p, key, p }' |
    read_all | awk '
      /^[{]/ { p = substr($0, 2) + 0; partitions = ""; next }
      /^[0-9]+$/ { if (partitions == "") partitions = $0; else print p, partitions, $0 }'
}

before=
if [ -n "${2:-}" ]; then
  before=$(if [ "$2" = - ]; then cat; else cat "$2"; fi)
  [ -n "$before" ] || fail "$2 is empty"
fi
places=$(places)
# shellcheck disable=SC2086 # the first three words
set -- "$address" "${2:-}" $places
partitions=${4:-} buckets=${5:-}
case $partitions$buckets in
  *[!0-9]* | '') fail "$address has no data of the service, or does not respond" ;;
esac
log_script=$(load digest-log.lua)
index_script=$(load digest-index.lua)

printf 'partitions %s buckets %s\n' "$partitions" "$buckets"
wrong=0 total=0 setup=
for partition in $(printf '%s\n' "$places" | cut -d ' ' -f 1); do
  if [ -n "$before" ]; then
    to=$(printf '%s\n' "$before" | awk -v partition="$partition" '$1 == partition && NF == 5 { print $3 }')
    [ -n "$to" ] || fail "$2 does not have partition $partition"
  else
    to=$(last_of "$partition") || fail "cannot read the log of partition $partition at $address"
  fi
  expired=$(expired_of "$partition")
  log=$(log_of "$partition" "$to" "$expired")
  index=$(index_of "$partition" "$to" "$expired")
  indexed=$(printf '%s\n' "$index" | awk 'NF != 2 || $1 !~ /^[0-9]+$/ { exit 1 } { n += $1 } END { print n }') ||
    fail "the index of partition $partition: $index"
  printf '%s %s %s\n' "$partition" "$log" "$(printf '%s\n' "$index" | cut -d ' ' -f 2 | sha256)"
  if [ "${log%% *}" != "$indexed" ]; then
    printf 'digest: partition %s has %s items and %s index entries\n' "$partition" "${log%% *}" "$indexed" >&2
    wrong=$((wrong + 1))
  fi
  total=$((total + ${log%% *}))
  if [ "$partition" = 0 ]; then setup=$(read_one hvals "${prefix}sub:{0}:setup.entries" | LC_ALL=C sort); fi
done
[ -z "$setup" ] || printf 'setup %s\n' "$(printf '%s\n' "$setup" | sha256)"
printf 'total %s\n' "$total"
[ "$wrong" -eq 0 ]
