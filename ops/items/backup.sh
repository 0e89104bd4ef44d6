# "backup" and "restore" for every deployment. compose-backup.sh or local.sh has the functions that are not defined here.
# shellcheck shell=sh disable=SC2034,SC2154

verb_backup() {
  target='' keep=''
  while [ $# -gt 0 ]; do
    case $1 in
      --keep) need_number --keep "${2:-}" 100000 && keep=$2 && shift ;;
      --keep=*) keep=${1#--keep=} && need_number --keep "$keep" 100000 ;;
      -* | '') misuse "There is no option \"$1\"." ;;
      *) [ -z "$target" ] || misuse 'Name only one folder.'; target=$(absolute "$1") ;;
    esac
    shift
  done
  [ -n "$target" ] || misuse 'Name the folder for the backups.'
  back_up
  say 'For a backup every night, add this line with "crontab -e":'
  say "  17 3 * * * $(cron_command backup "$target" --keep "${keep:-14}" | sed 's/%/\\%/g') >/dev/null"
  say "The backup is complete: $backup has everything that was acknowledged before $began."
}

# back_up: into $target. Sets $backup and $began.
back_up() {
  need_running
  former_umask=$(umask)
  umask 077
  mkdir -p "$target" || fail "$target cannot be created. No backup was made."
  target=$(cd "$target" && pwd)
  case $target/ in "$keys_dir"/* | "$home"/tls/*) fail "$target would be part of each backup. Choose another folder." ;; esac
  for left in "$target"/.unfinished-*; do
    if [ -e "$left" ] && ! kill -0 "${left##*-}" 2>/dev/null; then rm -rf "$left"; fi
  done
  work=$target/.unfinished-$$
  mkdir "$work" || fail "$target cannot be written. No backup was made."
  at_exit 'if [ -d "$work" ]; then rm -rf "$work"; say "items: No backup was made. The earlier ones are unchanged." >&2; fi'
  while began=$(date -u +%Y-%m-%dT%H:%M:%SZ) && backup=$target/items-$(say "$began" | tr -d :-) && [ -e "$backup" ]; do sleep 1; done
  began_seconds=$(date +%s)

  say 'Saving held webhooks and the encryption key.'
  backup_step begin-backup "$work"
  say 'Saving Redis.'
  save_redis
  say 'Saving the settings.'
  mkdir "$work/settings"
  copy_settings "$work/settings"
  rm -f "$work/settings/keys/setup.key"
  tar -C "$work/settings" -cf "$work/settings.tar" .
  rm -rf "$work/settings"
  say 'Saving the archive.'
  backup_step finish-backup "$work" "$began" "$deployment" "$keep"
  remember_backup
  umask "$former_umask"
  [ "$deployment" = managed ] || note backup "$began_seconds" || warn 'The service could not be told of this backup, so its status shows the one before.'
}

# One node of each master. A node that is not in sync refuses, and the next one is asked.
save_redis() {
  if [ "$deployment" = managed ]; then warn 'A managed Redis is not in the backup. Use the snapshots of your provider.' && return; fi
  nodes=$(redis_nodes)
  [ -n "$nodes" ] || fail 'No Redis node runs here.'
  for node in $nodes; do
    file=$work/redis-$(shard_of "$node").tar
    [ ! -e "$file" ] || continue
    if at_node "$node" backup.sh >"$work/next" 2>>"$work/log"; then mv "$work/next" "$file"; fi
  done
  for node in $nodes; do
    [ -e "$work/redis-$(shard_of "$node").tar" ] || { cat "$work/log" >&2; fail 'Redis could not be saved.'; }
  done
  case $deployment:$(find "$work" -name 'redis-*.tar' | grep -c .) in
    cluster:"$shards") ;;
    cluster:*) fail 'A shard of Redis has no running node here.' ;;
  esac
  rm -f "$work/next" "$work/log"
}

# note backup|drill SECONDS: tells the service, for its status.
note() {
  for node in $(redis_nodes); do
    if at_node "$node" note.sh "$1" "$2" >/dev/null 2>&1; then return; fi
  done
  return 1
}

verb_restore() {
  source='' is_drill='' key_file='' lacks_key=''
  while [ $# -gt 0 ]; do
    case $1 in
      --drill) is_drill=yes ;;
      --without-key) lacks_key=yes ;;
      --key) [ -f "$(absolute "${2:-}")" ] || misuse '--key needs the file setup.key.'; key_file=$(absolute "$2") && shift ;;
      --image) [ -n "${2:-}" ] || misuse '--image needs a name.'; given_image=$2 && shift ;;
      -* | '') misuse "There is no option \"$1\"." ;;
      *) [ -z "$source" ] || misuse 'Name only one folder.'; source=$(absolute "$1") ;;
    esac
    shift
  done
  [ -n "$source" ] || misuse 'Name the folder of the backups.'
  [ -d "$source" ] && [ -r "$source" ] || fail "$source is no folder that you can read."
  source=$(cd "$source" && pwd)

  say 'Checking the backup.'
  facts=$(plain_step "$source" open-backup "$source")
  backup=$(value_in "$facts" path) began=$(value_in "$facts" beganAt)
  bucket=$(value_in "$facts" bucket) archive_id=$(value_in "$facts" archiveId)
  say "It is $backup, from $began."
  case $(value_in "$facts" deployment):$archive_id in
    cluster:*) fail 'It is of a Redis Cluster, which this command cannot restore. Its files redis-N.tar are restored by hand, see docs/backup.md#redis-cluster.' ;;
    managed:*) fail 'It is of a managed Redis. Restore a snapshot at your provider, and take your files from settings.tar and setup.key.' ;;
    *:) fail 'It has no archive, which this command needs. Its file redis-all.tar is restored by hand, see docs/backup.md#restore-redis-by-hand.' ;;
    machines:*) [ -n "$is_drill" ] || fail 'It is of three machines. Its file redis-all.tar is restored by hand, see docs/backup.md#three-machines.' ;;
  esac
  for found in "$backup/setup.key" "$keys_dir/setup.key"; do
    if [ -z "$key_file" ] && [ -s "$found" ]; then key_file=$found; fi
  done
  [ -n "$key_file$lacks_key" ] ||
    fail 'The backup lacks setup.key, the encryption key. Name it with --key FILE. If it is lost, add --without-key.'
  scratch=$(mktemp -d)
  at_exit 'rm -rf "$scratch"'
  tar -C "$scratch" -xpf "$backup/settings.tar"
  chmod 700 "$scratch"
  if [ -n "$is_drill" ]; then drill; else restore; fi
}

drill() {
  at_exit '[ "$exit_code" -eq 0 ] || say "items: The drill failed. The running service was not changed." >&2'
  say 'Restoring it into a temporary Redis.'
  start_drill
  prove_in_drill
  # The drill of another installation's backup proves nothing about this one.
  if is_same_installation; then note drill "$(date +%s)" || true; fi
  held=$(value_in "$facts" heldWebhooks)
  [ "$held" -eq 0 ] || say "A restore also saves the webhooks that were held: $held."
  say "The drill passed: a restore brings back $items."
}

# Sets $items.
prove_in_drill() {
  say 'Verifying Redis and the archive.'
  drill_step archiver catch-up
  drill_step service check-secrets || [ -n "$lacks_key" ]
  items=$(drill_step archiver count)
}

# add_missing FROM TO: copies the files that TO lacks, with their modes. A file that is there stays.
add_missing() {
  [ -d "$1" ] || return 0
  [ -d "$2" ] || { mkdir -p "$(dirname "$2")" && cp -pR "$1" "$2" && return; }
  (cd "$1" && find . ! -name . | sort) | while IFS= read -r name; do
    if [ ! -e "$2/$name" ]; then
      cp -pR "$1/$name" "$2/$name"
    elif [ -f "$1/$name" ] && [ "${name##*/}" != .gitignore ] && ! cmp -s "$1/$name" "$2/$name"; then
      warn "$2/${name#./} differs from the one in the backup, and stays as it is."
    fi
  done
}

# restore_key FILE: all keys in the file decrypt, so one that is there stays, too.
restore_key() {
  [ -n "$key_file" ] && [ "$key_file" != "$1" ] || return 0
  (umask 077 && for one in "$key_file" "$1"; do [ ! -e "$one" ] || awk 1 "$one"; done | awk '!seen[$0]++' >"$1.new")
  mv "$1.new" "$1"
}
