#!/bin/sh
# The command "unpack" of the image: writes ./items, the Compose files and ops/ as a tar file.
set -eu
if [ $# -gt 0 ] || [ -t 1 ]; then
  echo 'unpack: writes ./items and the Compose files. Run it without a terminal, in an empty folder: docker run --rm IMAGE unpack | tar -x' >&2
  case ${1:-} in --help | -h) exit 0 ;; *) exit 2 ;; esac
fi
cd /deployment
# Not the folder itself, whose mode and owner are the operator's.
find . -mindepth 1 -maxdepth 1 | sed 's|^\./||' | tar -cf - -T -
