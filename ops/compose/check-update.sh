#!/bin/sh
# Lets the new image say which of its changes affect this installation. It changes nothing. update.sh runs it.
#
#   ON_LOSS   if a handler or filter would lose something: "ask", and stop without a terminal, or "go-on".
#             By default it asks in a terminal, and goes on without one.
set -eu

# The exit code of src/operator/check-update.ts for such a loss.
LOSES=4

say() { printf 'update: %s\n' "$*"; }
# The code of 0.5.0 calls itself 0.4.0.
running=$(docker compose exec -T api sh -c 'cat package.json; ls src' </dev/null)
from=$(printf '%s\n' "$running" | sed -n 's/^  "version": "\([0-9.]*\).*",$/\1/p')
if [ "$from" = 0.4.0 ] && printf '%s\n' "$running" | grep -qx small; then from=0.5.0; fi

say "checking what changes since $from for this installation"
tls=$(docker compose config --environment | sed -n 's/^TLS_DIR=//p')
for key in $(find -L "${tls:-tls}" -name '*.key' -perm -004 2>/dev/null); do
  say "warning: every user of this machine can read $key. Run: chmod 600 $key"
done
code=0
docker compose --progress quiet run --rm --no-deps -T api node src/operator/main.ts check-update "$from" </dev/null || code=$?
[ "$code" -eq "$LOSES" ] || exit "$code"
if [ "${ON_LOSS:-}" = go-on ]; then exit 0; fi
if [ -t 0 ]; then
  printf 'A handler or filter would lose something, see above. Update anyway? [y/N] '
  read -r answer
  case $answer in [yY] | [yY]es) exit 0 ;; *) exit 1 ;; esac
fi
[ "${ON_LOSS:-}" = ask ] || exit 0
say 'a handler or filter would lose something, see above. To update anyway, add --yes' >&2
exit 1
