#!/bin/sh
# The backup of update.sh, made by the code of "./items backup". The status does not count it, so that it cannot hide that the
# nightly backups have stopped.
#
#   sh back-up.sh make|delete-older DIR      in the directory of docker-compose.yml
# shellcheck source=/dev/null disable=SC2034,SC2154
set -eu

KEPT_BACKUPS=3

home=$PWD caller=$PWD
# A rollback runs a copy of the scripts.
for part in main common backup compose compose-backup; do . "$(dirname "$0")/../items/$part.sh"; done
set_traps
open_deployment
target=$(absolute "$2") keep=''
if [ "$1" = make ]; then
  back_up "$(instance_version)"
  say "update: backup: $backup"
else
  backup_step delete-update-backups "$target" "$KEPT_BACKUPS"
fi
