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

dir=$(docker compose config --environment | sed -n 's/^TLS_DIR=//p')
dir=${dir:-tls}
cp "$RENEWED_LINEAGE/fullchain.pem" "$dir/nginx.crt"
cp "$RENEWED_LINEAGE/privkey.pem" "$dir/nginx.key"
sh ops/tls/make-certificates.sh --renew "$dir"
# Before the first start, there is nothing to reload.
[ -n "$(docker compose ps --quiet api)" ] || exit 0
# nginx notices the new files by itself.
docker compose run --rm --no-deps -T secrets
sh ops/compose/restart-redis.sh
