#!/bin/sh
# Installs the certificates of each role, and removes deleted ones. The service "secrets" runs it first at every "docker
# compose up", which fails with one sentence if a file is missing.
#
#   TLS=… sh install-certificates.sh FROM TO      FROM is the directory of make-certificates.sh; writes TO/ROLE/ for each role
set -eu
from=$1
to=$2
fail() { printf 'install-certificates: %s\n' "$*" >&2; exit 1; }
advice='"sh ops/tls/make-certificates.sh tls" completes the directory'

# install ROLE FILE…: installs these files for the role, each completely or not at all. Removes all other files of the role.
install() {
  role=$1
  shift
  for file in ca.crt redis.crt redis.key nginx.crt nginx.key; do
    case " $* " in
      *" $file "*)
        [ -s "$from/$file" ] || fail "$file is missing beside compose.env; $advice"
        cat "$from/$file" >"$to/$role/$file.new"
        chmod 444 "$to/$role/$file.new"
        mv -f "$to/$role/$file.new" "$to/$role/$file"
        ;;
      *) rm -f "$to/$role/$file" ;;
    esac
  done
}

if [ -n "${TLS:-}" ]; then
  for role in replication sentinel; do install "$role" ca.crt redis.crt redis.key; done
  for role in archiver keeper exporter operator; do install "$role" ca.crt; done
  # The instances report when they expire.
  install service ca.crt redis.crt nginx.crt
  install nginx nginx.crt nginx.key
else
  for file in "$from"/*.crt "$from"/*.pem; do
    [ ! -e "$file" ] || fail "${file##*/} is there, but TLS would stay off; $advice and turns TLS on"
  done
  for role in replication sentinel service archiver keeper exporter operator nginx; do install "$role"; done
fi
