#!/bin/sh
# Gives the key that encrypts stored secrets to the instances and the push workers. The service "secrets" runs it.
#
#   sh install-setup-key.sh FILE DIR      FILE is keys/setup.key; DIR has the volumes "service", "push" and "operator"
#
# Without FILE, it makes a key once. That key goes on decrypting beside those of FILE until FILE has had it, so that a new
# FILE locks no secrets. PASSWORD_SEED: as for make-secrets.sh; a later seed does not change the key.
set -eu

own=$1 made=$2/operator/setup.key installed=$2/service/setup.key
refuse() { printf 'install-setup-key: %s\n' "$*" >&2; exit 1; }
keys_in() { sed 's/#.*//' "$1" | tr -d ' \t\r' | grep . || true; }
# put FILE: completely or not at all. Several of these scripts can run at once, each as process 1 of its container.
put() {
  next=$(mktemp "$1.XXXXXX")
  cat >"$next"
  chmod 444 "$next"
  mv -f "$next" "$1"
}

if [ -e "$own" ]; then
  if [ -z "$(keys_in "$own")" ] || keys_in "$own" | grep -qvE '^([0-9A-Fa-f]{64}|[A-Za-z0-9+/_-]{43}=?)$'; then
    refuse 'setup.key in the folder of keys must contain keys of 32 random bytes in base64, one per line: restore it (docs/backup.md#the-encryption-key)'
  fi
  if [ -s "$made" ] && keys_in "$own" | grep -qxF -f "$made"; then rm "$made"; fi
  { [ ! -s "$made" ] || cat "$made"; keys_in "$own"; } | put "$installed"
elif [ ! -s "$installed" ]; then
  [ -z "${STANDBY_OF:-}" ] || refuse 'a standby needs the setup.key of the other site in its folder of keys (docs/second-site.md#with-compose)'
  if [ -n "${PASSWORD_SEED:-}" ]; then { printf 'setup '; cat "$PASSWORD_SEED"; }; else head -c 32 /dev/urandom; fi |
    sha256sum | cut -d ' ' -f 1 | put "$made"
  put "$installed" <"$made"
  echo 'install-setup-key: made the encryption key (setup.key). Back it up: without it, all stored secrets must be entered again (docs/backup.md#the-encryption-key)'
fi
put "$2/push/setup.key" <"$installed"
