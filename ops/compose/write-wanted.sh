#!/bin/sh
# Writes how many processes should run, for WANTED_PROCESSES_FILE. The service "secrets" runs it. A file, because
# "./items scale" restarts no instance.
#
#   sh write-wanted.sh FILE
#
# INSTANCES, PUSH_WORKERS and HOST_ADDRESS are from .env. The numbers are the "replicas" of docker-compose.yml. A role
# that a deployment lacks is not in its METRICS_TARGETS, so its number does not count.
set -eu
# Two runs can overlap, with the same process id in their containers.
next=$(mktemp "$1.XXXXXX")

printf '{ "instance": %d, "keeper": 2, "push": %d, "archiver": 1, "machine": "%s" }\n' \
  "${INSTANCES:-2}" "${PUSH_WORKERS:-${INSTANCES:-1}}" "${HOST_ADDRESS:-}" >"$next"
chmod 444 "$next"
mv -f "$next" "$1"
