#!/bin/sh
# The command "update-check" of the image. It prints a script that runs this version's check of an update inside a running
# instance, which has the settings, the secrets and the way to Redis. Kubernetes cannot give those to another image at once.
#
#   docker run --rm NEW_IMAGE update-check | kubectl -n items exec -i deploy/items-api -- sh
set -eu
# shellcheck source=/dev/null
. /deployment/ops/items/common.sh
echo "previous=$(previous_in </app/package.json)"
cat /deployment/ops/items/common.sh - <<'BEGIN'
set -eu
from=$(version_in </app/package.json | sed 's/[^0-9.].*//')
# Not left to the step, which may not load with the packages of such an instance.
if is_before "$from" "$previous"; then
  cat >&2 <<REFUSAL
The version that runs is older than $previous, and cannot run beside this one. Choose one of two ways.

Without a stop, update to $previous first, with its chart and its image:
  helm upgrade items ops/kubernetes -n items --reset-then-reuse-values --wait --set images.service=REGISTRY/item-integration:$previous

Or make a backup, stop all processes, and start this version with its chart:
  kubectl -n items delete deployment items-api items-keeper items-push items-archiver --ignore-not-found --cascade=foreground
  helm upgrade items ops/kubernetes -n items --reset-then-reuse-values --wait --set images.service=NEW_IMAGE

Read docs/operations.md#from-an-older-release first.
REFUSAL
  exit 1
fi
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
ln -s /app/node_modules .
base64 -d <<'CODE' | tar -xz
BEGIN
cd /app
tar -cz package.json src client/*.ts | base64
cat <<'END'
CODE
node src/operator/main.ts check-update "$from" </dev/null
END
