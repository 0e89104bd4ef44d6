#!/bin/sh
# The command "unpack" of the image: writes ./items, the Compose files and ops/ as a tar file.
set -eu
[ ! -t 1 ] || { echo 'unpack: run it without a terminal, in an empty folder: docker run --rm IMAGE unpack | tar -x' >&2; exit 2; }
cd /deployment
# Not the folder itself, whose mode and owner are the operator's.
find . -mindepth 1 -maxdepth 1 | sed 's|^\./||' | tar -cf - -T -
