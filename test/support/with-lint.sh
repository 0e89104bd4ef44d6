#!/bin/sh
# sh test/support/with-lint.sh COMMAND…: runs the command and `npm run lint` side by side, and fails if one of them does.
# Lint has the lowest priority, so it takes the time in which tests wait. Its output comes last.
findings=$(mktemp) || exit
trap 'rm -f "$findings"' EXIT
trap 'exit 130' INT

nice -n 19 npm run lint >"$findings" 2>&1 &
lint=$!
"$@"
status=$?
wait "$lint" || status=1
cat "$findings"
exit "$status"
