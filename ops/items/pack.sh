#!/bin/sh
# Collects the files that a server needs beside the image. The Dockerfile runs it.
#
#   sh pack.sh FROM TO
set -eu
mkdir -p "$2/keys" "$2/tls"
cd "$1"
tar -cf - items package.json .env.example nginx.conf docker-compose*.yml ops docs/*.md docs/reference/*.md CHANGELOG.md LICENSE | tar -xf - -C "$2"
cd "$2"
chmod -R u=rwX,go=rX .
# The first line tells this image from all others. With the checksums, "./items update" notices edited files.
listed=$(head -c 16 /dev/urandom | od -An -tx1 | tr -d ' ' && find . -type f | sed 's|^\./||' | sort | xargs cksum)
printf '%s\n' "$listed" >ops/unpacked
