#!/bin/sh
# The deploy hook of certbot for Compose on one machine. Installs the new certificate for nginx, and turns TLS on. It also
# renews those of Redis, which would otherwise expire after a year, and restarts Redis for them.
#
#   certbot certonly --standalone -d NAME --deploy-hook "sh $PWD/ops/tls/certbot-hook.sh"
#
# certbot sets RENEWED_LINEAGE, the folder of the certificate. TLS_DIR: as in .env.
set -eu
cd "$(dirname "$0")/../.."
: "${RENEWED_LINEAGE:?certbot-hook: RENEWED_LINEAGE is not set; certbot runs this script}"

fail() { printf 'certbot-hook: %s\n' "$*" >&2; exit 1; }
environment=$(docker compose config --environment) ||
  fail 'the settings cannot be read: this needs Docker Compose 2.27.2 or later, and a valid .env; nothing was changed'
dir=$(printf '%s\n' "$environment" | sed -n 's/^TLS_DIR=//p')
dir=${dir:-tls}
# A new file, because a copy onto the former key would keep its mode.
rm -f "$dir/nginx.key.new"
(umask 077 && cat "$RENEWED_LINEAGE/privkey.pem" >"$dir/nginx.key.new")
cp "$RENEWED_LINEAGE/fullchain.pem" "$dir/nginx.crt"
mv -f "$dir/nginx.key.new" "$dir/nginx.key"
sh ops/tls/make-certificates.sh --renew "$dir"
# Before the first start, there is nothing to reload.
[ -n "$(docker compose ps --quiet api)" ] || exit 0
# nginx notices the new files by itself.
docker compose run --rm --no-deps -T secrets
sh ops/compose/restart-redis.sh
