#!/bin/sh
# Prints the part of nginx.conf that trusts the proxies in TRUST_PROXY, or nothing without that setting.
#
#   PUBLISH   the address at which Docker publishes the ports
#   ROUTES    the routing table of the container    (/proc/net/route)
set -euf

# Docker forwards connections from its host through the gateway of the container. If the ports are published to other
# machines, their connections can come the same way, and the gateway must not count as loopback.
gateway() {
  case ${PUBLISH:-} in 127.* | ::1) ;; *) return ;; esac
  while read -r _ destination hex _; do
    [ "$destination" = 00000000 ] || continue
    number=$((0x$hex))
    echo "$((number & 255)).$((number >> 8 & 255)).$((number >> 16 & 255)).$((number >> 24))"
  done <"${ROUTES:-/proc/net/route}"
}

ranges=
for entry in $(printf %s "${TRUST_PROXY:-}" | tr , ' '); do
  case $entry in
    loopback) ranges="$ranges 127.0.0.0/8 ::1/128 $(gateway)" ;;
    private) ranges="$ranges 10.0.0.0/8 172.16.0.0/12 192.168.0.0/16 fc00::/7" ;;
    *[!0-9A-Fa-f.:/]*)
      printf 'TRUST_PROXY: %s is not an IP address, a CIDR range, loopback or private\n' "$entry" >&2
      exit 1
      ;;
    *) ranges="$ranges $entry" ;;
  esac
done
[ -n "$ranges" ] || exit 0

# shellcheck disable=SC2016,SC2086 # variables of nginx; one line for each range
{
  printf 'real_ip_header X-Forwarded-For;\nreal_ip_recursive on;\n'
  printf 'set_real_ip_from %s;\n' $ranges
  printf 'geo $realip_remote_addr $peer_trust {\n    default untrusted;\n'
  printf '    %s trusted;\n' $ranges
  echo '}'
}
