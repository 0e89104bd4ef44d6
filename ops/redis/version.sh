#!/bin/sh
# Prints a checksum of the files that Redis nodes and Sentinels read only when they start. Each has a user "version-CHECKSUM",
# as which nobody can log in, so that restart-redis.sh can ask it what it runs. A file would outlive the start of another release.
set -eu
cd "$(dirname "$0")"
cat ./*.acl redis.conf ask.sh start-*.sh run-node.sh marks.sh rewrite* | cksum | cut -d ' ' -f 1
