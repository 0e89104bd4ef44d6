#!/bin/sh
# Up to 0.5.0, Docker chose the range of the network "outside". An update moves the service to a new network with a fixed
# range. If that would cut a handler off, this script changes .env so that the old network stays. update.sh runs it first.
set -eu

settings=$(docker compose config --environment 2>/dev/null) || exit 0
setting() { printf '%s\n' "$settings" | sed -n "s/^$1=//p"; }
[ -z "$(setting DATA_NETWORK)$(setting OUTSIDE_NETWORK)" ] || exit 0

project=$(docker compose config | sed -n 's/^name: //p')
network=${project}_outside
members=$(docker ps --all --filter "network=$network" \
  --format '{{.Label "com.docker.compose.project"}}/{{.Label "com.docker.compose.service"}}')
is_ours() { grep "$@" -xE "$project/(api|push|archiver)"; }
printf '%s\n' "$members" | is_ours -q || exit 0

# As "172.27.", which also begins the address of the host in this network.
range=$(docker network inspect --format '{{(index .IPAM.Config 0).Subnet}}' "$network" | cut -d . -f 1,2).
keys=$(setting KEYS_DIR)
printf '%s\n' "$members" | is_ours -qv ||
  { setting PUSH_TARGETS; cat "${keys:-keys}/subscriptions.json" 2>/dev/null || true; } | grep -qF "$range" || exit 0

printf '\n# With this line and without OUTSIDE_NETWORK, the network "outside" stays as Docker made it.\n%s\n' \
  DATA_NETWORK=10.89.240 >>.env
echo "update: a handler uses the network $network, so it stays as it is: added DATA_NETWORK to .env"
