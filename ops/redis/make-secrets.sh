#!/bin/sh
# Creates missing passwords for all roles, and the user lists of nodes and Sentinels. Keeps existing passwords.
#
#   sh make-secrets.sh DIR [--readable]
#
#   DIR/ROLE/password                      64 hexadecimal digits, 256 bits
#   DIR/replication/users, DIR/sentinel/users   a line "ROLE #SHA-256" for every role; servers need only the hashes
#   DIR/push/key, DIR/service/push-key   the key of the push workers
#   DIR/exporter/passwords.json    the exporter's password for each of EXPORTER_TARGETS (host:port,…), for redis_exporter
#
# Files, because ps and docker inspect show arguments and environment variables, and "secrets:" of Compose needs files before
# the first start. Each role has its own directory, so that each container gets only the secrets that it needs. --readable lets all users
# read the files. Use it for volumes that only the right containers mount, because their programs run as different users.
#
# PASSWORD_SEED: a file from which the passwords are derived. Machines with the same file get the same passwords.
set -eu

: "${1:?make-secrets: no directory is given}"
dir=$1
umask 077
case ${2:-} in
  '') mode=400 ;;
  --readable) mode=444 ;;
  *) printf 'make-secrets: unknown option %s\n' "$2" >&2; exit 1 ;;
esac

sha256() {
  if command -v sha256sum >/dev/null; then sha256sum; else shasum -a 256; fi | cut -d ' ' -f 1
}
# put FILE: writes standard input to the file, completely or not at all. Once all passwords exist, several of these
# scripts can run at once.
put() {
  cat >"$1.$$"
  chmod "$mode" "$1.$$"
  mv -f "$1.$$" "$1"
}

[ -z "${PASSWORD_SEED:-}" ] || [ -s "$PASSWORD_SEED" ] || {
  printf 'make-secrets: %s is missing: run make-certificates.sh\n' "$PASSWORD_SEED" >&2
  exit 1
}
# create NAME FILE: a secret, unless it exists.
create() {
  before=$(cat "$2" 2>/dev/null || true)
  if [ -n "${PASSWORD_SEED:-}" ]; then
    { printf '%s ' "$1"; cat "$PASSWORD_SEED"; } | sha256 | tr -d '\n' | put "$2"
  elif [ ! -s "$2" ]; then
    head -c 32 /dev/urandom | od -An -tx1 | tr -d ' \n' | put "$2"
  fi
  [ "$(cat "$2")" = "$before" ] || printf 'make-secrets: wrote %s\n' "$2"
}

users=
for role in service archiver keeper replication sentinel exporter operator; do
  mkdir -p "$dir/$role"
  file=$dir/$role/password
  create "$role" "$file"
  users="$users$role #$(tr -d '\n' <"$file" | sha256)
"
done
for role in replication sentinel; do printf %s "$users" | put "$dir/$role/users"; done

# The push workers log in to the instances, not to Redis.
mkdir -p "$dir/push"
create push "$dir/push/key"
put "$dir/service/push-key" <"$dir/push/key"

# The exporter queries any address that a client requests, so it must send the password only to these addresses.
exporter_password=$(cat "$dir/exporter/password")
if [ -n "${EXPORTER_TARGETS:-}" ]; then
  for target in $(printf %s "$EXPORTER_TARGETS" | tr , ' '); do
    printf '"%s://exporter@%s":"%s",\n' redis "$target" "$exporter_password" rediss "$target" "$exporter_password"
  done | sed '1s/^/{/; $s/,$/}/' | put "$dir/exporter/passwords.json"
fi
