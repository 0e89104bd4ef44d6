#!/bin/sh
# Starts nginx in compose, with TLS where there are certificates (TLS is set). nginx cannot read the environment in its
# configuration, so this script writes the parts that depend on it.
#
#   TLS_PORT      the port of HTTPS for clients; plain HTTP redirects there
#   TRUST_PROXY   the proxies in front, and PUBLISH: see trusted-proxies.sh
#
# Passes its arguments to nginx: -t only checks the configuration.
set -eu

run=/tmp/nginx
certificates=/etc/nginx/certificates
if [ -n "${TLS:-}" ]; then entry=tls; else entry=plain; fi
# "docker compose restart" does not wait for the check of the service "secrets", which alone removes the certificate.
[ "$entry" = tls ] || [ ! -e "$certificates/nginx.crt" ] ||
  { echo 'This deployment had TLS, and would start without it. "docker compose run --rm secrets" says what to do.' >&2 && exit 1; }
# The configuration includes the folder "entry" beside it.
mkdir -p "$run/conf"
ln -sfn /etc/nginx/nginx.conf "$run/conf/nginx.conf"
ln -sfn "/ops/nginx/$entry" "$run/conf/entry"
case ${TLS_PORT:-443} in 443) port='' ;; *) port=:$TLS_PORT ;; esac
# shellcheck disable=SC2016 # a variable of nginx
printf 'map "" $https_port { default "%s"; }\n' "$port" >"$run/https-port.conf"

sh /ops/nginx/trusted-proxies.sh >"$run/conf/trusted-proxies.conf"

# For reload.sh.
cat "$run/conf/nginx.conf" "$run"/conf/entry/* /ops/nginx/*.own.conf 2>/dev/null | cksum >"$run/loaded"

# "docker compose up" installs a renewed certificate, which nginx loads without closing connections. If certificate and
# key do not match, the old pair stays in use.
checksum() { cat "$certificates"/* 2>/dev/null | cksum; }
reload_when_renewed() {
  served=$(checksum)
  while sleep 5 && kill -0 "$1" 2>/dev/null; do
    installed=$(checksum)
    # This also loads the other files, so reload.sh cannot know which ones.
    [ "$installed" = "$served" ] || { rm -f "$run/loaded"; kill -HUP "$1"; }
    served=$installed
  done
}
if [ "$entry" = tls ]; then reload_when_renewed "$$" & fi

exec nginx -p "$run/" -c "$run/conf/nginx.conf" -g "pid $run/nginx.pid; daemon off;" "$@"
