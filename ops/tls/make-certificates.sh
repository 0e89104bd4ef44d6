#!/bin/sh
# Creates missing certificates for development, and turns TLS on for the next "docker compose up --wait". Signs them with an
# authority of its own (ca.crt), and never replaces your files. When it runs again, it renews its own certificates that end
# within a month. Private keys that all users can read are restricted to their owner.
#
#   sh make-certificates.sh [--renew] DIR [NAME|IP…]      further names or addresses of nginx or the nodes
#
# --renew: renews its own certificates of nginx and Redis now.
#
#   DIR/nginx.crt  nginx.key  for clients; your own from a public authority in production
#   DIR/redis.crt  redis.key  for redis-1 to 4, sentinel-1 to 3, and the nodes of SHARDS=3, signed by ca.crt
#   DIR/ca.crt  ca.key        the authority that Redis and its clients trust; only this script needs the key
#   DIR/compose.env           settings for Compose; without this file, TLS is off
#   DIR/password-seed         on three machines, the passwords of Redis are derived from it
set -eu
renew=
if [ "${1:-}" = --renew ]; then renew=yes && shift; fi
dir=${1:?make-certificates: no directory is given}
shift
days=365
ca_days=3650
month_s=2592000
authority='item-integration development'
fail() { printf 'make-certificates: %s\n' "$*" >&2; exit 1; }
say() { printf 'make-certificates: %s\n' "$*"; }
in_env() { sed -nE "s/^($(printf '\357\273\277'))?(export +)?$1 *[=:] *//p" .env 2>/dev/null | sed 's/ #.*//' | tr -d "'\"\r"; }

# The manual says "tls", which Compose does not read if .env names another folder.
used=$(in_env TLS_DIR | tail -n 1)
if [ "${dir#./}" = tls ] && [ -n "$used" ] && [ "$(cd "$used" 2>/dev/null && pwd -P)" != "$(pwd -P)/tls" ]; then
  fail "TLS_DIR in .env is $used, so Compose does not read $dir: give that folder instead"
fi

umask 077
mkdir -p "$dir"
# The service "secrets" can read any file, and passes them on to the containers.
for key in "$dir/ca.key" "$dir/nginx.key" "$dir/redis.key" "$dir/password-seed"; do
  [ ! -e "$key" ] || [ -z "$(find -L "$key" -perm -004)" ] || { chmod go-rwx "$key"; say "only its owner can now read $key"; }
done
config=$dir/request.cnf
trap 'rm -f "$config" "$dir"/*.csr "$dir"/*.new' EXIT

# is_own NAME: whether the certificate is yours, and not from this script.
is_own() { [ -s "$dir/$1.crt" ] && ! openssl x509 -in "$dir/$1.crt" -noout -issuer 2>/dev/null | grep -qF "$authority"; }
lasts() { openssl x509 -in "$dir/$1.crt" -noout -checkend "$2" >/dev/null 2>&1; }
is_signed() { openssl verify -CAfile "$dir/ca.crt" "$dir/$1.crt" >/dev/null 2>&1; }
has_key() {
  [ "$(openssl x509 -in "$dir/$1.crt" -noout -pubkey 2>/dev/null)" = "$(openssl pkey -in "$dir/$1.key" -pubout 2>/dev/null)" ]
}
put() {
  for kind in key crt; do mv -f "$dir/$1.$kind.new" "$dir/$1.$kind"; done
  say "wrote $dir/$1.crt and $dir/$1.key"
}
# alternatives NAME|IP…: the subject alternative names in the format of openssl.
alternatives() {
  for name in "$@"; do
    case $name in *[!0-9.]*) printf 'DNS:%s,' "$name" ;; *) printf 'IP:%s,' "$name" ;; esac
  done | sed 's/,$//'
}

if is_own ca; then
  lasts ca 0 || fail "$dir/ca.crt has expired, or is no certificate"
elif ! lasts ca "$month_s" || ! has_key ca; then
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days "$ca_days" -subj "/CN=$authority" \
    -addext 'basicConstraints=critical,CA:TRUE,pathlen:0' -addext 'keyUsage=critical,keyCertSign,cRLSign' \
    -keyout "$dir/ca.key.new" -out "$dir/ca.crt.new" 2>/dev/null
  put ca
fi

# leaf NAME ALTERNATIVE…
leaf() {
  file=$1
  shift
  if is_own "$file"; then
    lasts "$file" 0 || fail "$dir/$file.crt has expired, or is no certificate"
    has_key "$file" || fail "$dir/$file.key is not the key of $file.crt"
    [ "$file" = nginx ] || is_signed "$file" || fail "$dir/$file.crt was not signed by ca.crt"
    say "kept your own $dir/$file.crt"
    return
  fi
  if [ -z "$renew" ] && lasts "$file" "$month_s" && has_key "$file" && is_signed "$file"; then
    say "kept $dir/$file.crt"
    return
  fi
  has_key ca || fail "$dir/$file.crt is missing, and ca.key, which could sign one, is not the key of ca.crt"
  printf '%s\n' 'basicConstraints=critical,CA:FALSE' 'keyUsage=critical,digitalSignature' \
    'extendedKeyUsage=serverAuth,clientAuth' "subjectAltName=$(alternatives "$@")" >"$config"
  openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$file" \
    -keyout "$dir/$file.key.new" -out "$dir/$file.csr" 2>/dev/null
  openssl x509 -req -in "$dir/$file.csr" -CA "$dir/ca.crt" -CAkey "$dir/ca.key" -CAcreateserial -days "$days" \
    -extfile "$config" -out "$dir/$file.crt.new" 2>/dev/null
  put "$file"
}
leaf nginx localhost 127.0.0.1 "$@"
# Clients reach the nodes of a Redis Cluster by address. In .env, DATA_NETWORK is its beginning, or HOST_1 to HOST_3 are all.
network=$(in_env DATA_NETWORK | tail -n 1)
# shellcheck disable=SC2046 # one word per name
leaf redis redis-1 redis-2 redis-3 redis-4 sentinel-1 sentinel-2 sentinel-3 localhost 127.0.0.1 \
  $(for shard in 1 2 3; do for node in 1 2 3; do
    printf '%s ' "redis-$shard-$node" "${network:-10.89.240}.$((shard + 2))$node"
  done; done) $(in_env 'HOST_[123]') "$@"

if [ ! -s "$dir/password-seed" ]; then
  openssl rand -hex 32 >"$dir/password-seed"
  say "wrote $dir/password-seed"
fi
[ -s "$dir/compose.env" ] || say "wrote $dir/compose.env, which turns TLS on"

# Paths in the containers, see install-certificates.sh.
cat >"$dir/compose.env" <<'END'
TLS=/run/secrets
REDIS_TLS_CA_FILE=/run/secrets/ca.crt
REDIS_EXPORTER_TLS_CA_CERT_FILE=/run/secrets/ca.crt
NGINX_URL=https://127.0.0.1:8443
END

# Certificates are public, and clients need ca.crt.
chmod 644 "$dir"/*.crt
