#!/usr/bin/env bash
# Runs the tests that use Docker as on a machine whose engine is stopped, and as on one without Docker. They must pass, and
# say what they skipped. An engine that runs on this machine is hidden from them, and not touched.
set -euo pipefail
cd "$(dirname "$0")/.."

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mapfile -t files < <(grep -rlE --include='*.test.ts' 'support/(compose|container-launcher|three-machines)\.ts' test)
# All integration tests share a Redis deployment, which runs in containers if it can. One of them stands for the others.
files+=(test/integration/spaces-in-store.test.ts)

# check NAME PATH
check() {
  printf '\n-- %s\n' "$1"
  env -u REQUIRE_DOCKER -u DOCKER_CONTEXT -u REDIS_SERVER DOCKER_HOST="unix://$work/missing.sock" PATH="$2" \
    node_modules/.bin/vitest run "${files[@]}" | tee "$work/output"
  for line in 'local processes, because no Docker engine answers' 'compose.test.ts, [0-9]* tests: no Docker engine answers'; do
    grep -q "$line" "$work/output" || { echo "The output does not say: $line" >&2; exit 1; }
  done
}

# With the Node that npm scripts use.
PATH=$PWD/node_modules/.bin:$PATH
if command -v docker >/dev/null; then check 'Docker is installed, but its engine is stopped' "$PATH"; fi

# Links to all programs but Docker's. The first one with a name wins, as in PATH.
mkdir "$work/bin"
IFS=: read -ra folders <<<"$PATH"
for folder in "${folders[@]}"; do
  if [[ $folder == /* ]]; then ln -s "$folder"/* "$work/bin" 2>/dev/null || :; fi
done
rm -f "$work"/bin/docker*
check 'Docker is not installed' "$work/bin"
