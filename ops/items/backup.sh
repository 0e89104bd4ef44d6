# "backup" and "restore" for every deployment. compose-backup.sh or local.sh has the functions that are not defined here.
# shellcheck shell=sh disable=SC2034,SC2154

# What must stay free, because Redis may be on the same disk, and stops when that is full.
UPDATE_SPARE_KB=1000000
DRILL_SPARE_KB=50000

# The standalone image replaces them, to name the fix for a folder that is mounted into it.
check_target() { :; }
check_source() { :; }

verb_backup() {
  target='' keep='' is_drill='' drill_days=''
  while [ $# -gt 0 ]; do
    case $1 in
      --keep) need_number --keep "${2:-}" 100000 && keep=$2 && shift ;;
      --keep=*) keep=${1#--keep=} && need_number --keep "$keep" 100000 ;;
      --drill) is_drill=yes ;;
      --drill-every) need_number --drill-every "${2:-}" 30 && drill_days=$2 && shift ;;
      -* | '') misuse "There is no option \"$1\"." ;;
      *) [ -z "$target" ] || misuse 'Name only one folder.'; target=$(absolute "$1") ;;
    esac
    shift
  done
  [ -n "$target" ] || misuse 'Name the folder for the backups.'
  check_target
  need_running
  case $deployment in cluster | managed) can_drill= ;; machines) can_drill=$(setting ARCHIVE_URL) ;; *) can_drill=yes ;; esac
  [ -z "$drill_days" ] || status_step was-drilled "$drill_days" 2>/dev/null || is_drill=yes
  if [ -n "$is_drill" ] && [ -n "$can_drill" ]; then back_up_and_drill; else back_up; fi
  report_backup
  if [ -z "$can_drill" ]; then
    no_drill='A drill cannot prove the backups of this deployment. Restore one by hand now and then, as its RESTORE.txt says.'
    if [ -n "$is_drill" ]; then warn "$no_drill"; else say "$no_drill"; fi
  fi
  set -- backup "$target" --keep "${keep:-14}"
  [ -z "$can_drill" ] || set -- "$@" --drill-every "${drill_days:-7}"
  say "For a backup every night${can_drill:+, with regular drills}, add this line with \"crontab -e\". Cron mails its warnings and errors to MAILTO:"
  say "  17 3 * * * $(cron_command "$@" | sed 's/%/\\%/g') >/dev/null"
  say "RESTORE.txt in the backup has the commands that restore it. They need the image or the code of the service, which is in no backup."
  if [ "$deployment" = managed ]; then
    say "The backup $backup lacks the managed Redis. It has the settings, the encryption key, and the archive and held webhooks unless they are in a bucket."
  elif grep -qs '"bucket": {' "$backup/backup.json"; then
    say "The backup is complete: $backup and the archive in its bucket have everything that was acknowledged before $began."
  else
    say "The backup is complete: $backup has everything that was acknowledged before $began."
  fi
}

# A backup that fails its drill replaces no earlier one, and the status does not count it, so that the service notifies somebody.
back_up_and_drill() {
  keep_after_drill=$keep keep=''
  back_up
  keep=$keep_after_drill
  say 'Proving the backup with a drill.'
  drill_said=$(sh "$home/items" restore "$backup" --drill ${data:+--data} ${data:+"$data"} 2>&1) ||
    { say "$drill_said" >&2; fail "$backup was made, but is not proved. No earlier backup was deleted."; }
  say "$drill_said" | tail -n 1
  [ -z "$keep" ] || backup_step delete-older "$backup" "$keep"
}

report_backup() {
  remember_backup
  [ "$deployment" = managed ] || note backup "$began_seconds" || warn 'The service could not be told of this backup, so its status shows the one before.'
}

# Makes the folder $work, and sets $backup and $began. Other installations, also on other machines, can write to $target at the
# same time. The locks are folders, which every file system creates atomically.
reserve_backup() {
  ours=$target/.unfinished-$(say "$(uname -n) $(cd "${data:-$home}" && pwd -P)" | cksum | cut -d ' ' -f 1)
  find "$target/." -maxdepth 1 -name '.unfinished-*' -mtime +7 -exec rm -rf {} + 2>/dev/null || true
  for left in "$ours"-[0-9]*; do
    if [ -e "$left" ] && { [ "$left" = "$ours-$$" ] || ! is_process "${left##*-}" 'items|back-up'; }; then
      rm -rf "$left" "$ours-lock"
      for left in "$target"/.unfinished-*Z/"${left##*/}"; do [ ! -e "$left" ] || rm -rf "${left%/*}"; done
    fi
  done
  work=$ours-$$
  mkdir "$work" || fail "$target cannot be written. No backup was made."
  at_exit discard_unfinished
  if ! mkdir "$ours-lock" 2>/dev/null; then
    for left in "$ours"-[0-9]*; do
      [ "$left" = "$work" ] || fail "Another backup is running into $target, as process ${left##*-}. Wait for it, and check that cron has only one line for it."
    done
  fi
  at_exit 'rm -rf "$ours-lock"'
  while began=$(date -u +%Y-%m-%dT%H:%M:%SZ); do
    backup=$target/items-$(say "$began" | tr -d :-) name_lock=$target/.unfinished-$(say "$began" | tr -d :-)
    if [ ! -e "$backup" ] && mkdir "$name_lock" 2>/dev/null; then break; fi
    [ -e "$name_lock" ] || [ -e "$backup" ] || fail "$target cannot be written."
    sleep 1
  done
  at_exit 'rm -rf "$name_lock"'
  # Says whose it is, in case this process is killed.
  touch "$name_lock/${work##*/}"
  began_seconds=$(date +%s)
}

# Looks at the disk first, because it has free space again afterwards.
discard_unfinished() {
  [ -d "$work" ] || return 0
  if [ "$(df -Pk "$target" | free_kb)" -lt 16 ]; then
    say "items: The disk of $target became full after $(size_text "$(du -sk "$work" | cut -f 1)"). Free some space there, or choose another folder." >&2
  fi
  rm -rf "$work"
  say 'items: No backup was made. The earlier ones are unchanged.' >&2
}

size_text() { if [ "$1" -lt 10000 ]; then say "$1 KB"; else say "$(($1 / 1024)) MB"; fi; }
# need_space FOLDER KB WHAT: some file systems, and the machine of Docker Desktop, do not tell their size.
need_space() {
  left_kb=$(df -Pk "$1" 2>/dev/null | awk 'NR == 1 || $2 > 0' | free_kb)
  [ "${left_kb:-$2}" -ge "$2" ] || fail "The disk of $1 is too full: $(size_text "$left_kb") are free, and $3 needs at least $(size_text "$2"). Free some space there."
}

# back_up [VERSION]: into $target. Sets $backup and $began. An update names the version that runs.
back_up() {
  need_running
  former_umask=$(umask)
  umask 077
  mkdir -p "$target" || fail "$target cannot be created. No backup was made."
  target=$(cd "$target" && pwd)
  case $target/ in "$keys_dir"/* | "$home"/tls/*) fail "$target would be part of each backup. Choose another folder." ;; esac
  if [ $# -gt 0 ]; then spare_kb=$UPDATE_SPARE_KB; else spare_kb=0; fi
  reserve_backup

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
  restore_text "${1:-$(version_in <"$home/package.json")}" >"$work/RESTORE.txt"
  say 'Saving the archive.'
  backup_step finish-backup "$work" "$began" "$deployment" "$keep" "$spare_kb" "$@"
  umask "$former_umask"
}

# Without a password or token in the URL.
clone_command() { say "  git clone $(quoted "$({ git -C "$home" remote get-url origin 2>/dev/null || say REPOSITORY; } | sed -E 's|^(https?://)[^/]*@|\1|')") ."; }

# restore_text VERSION: for somebody who has nothing but this folder.
restore_text() {
  say "This is a backup of item-integration $1, from $began. It has your secrets, so keep it private."
  say "It does not have the service itself. Use version $1 or a later one, and stop the old server first."
  say
  case $deployment in managed) section=managed-redis ;; cluster) section=redis-cluster ;; machines) section=three-machines ;; *) section= ;; esac
  if [ -z "$section" ]; then
    say 'To restore it, run this in an empty folder, with the path that the backup has now. Do not run "install" first.'
    say && restore_commands && say
    say 'To test it beside a running service, add --drill. If setup.key is elsewhere, add --key FILE. See docs/backup.md.'
    return
  fi
  say '"./items restore" cannot restore this deployment. Run this in a new folder with the files of the service:'
  say
  say "  tar -xpf $(quoted "$backup/settings.tar") && cp -pR files/. . && rm -r files"
  say "  cp -p $(quoted "$backup/setup.key") keys/"
  say
  if [ "$deployment" = managed ]; then
    say 'Redis is not in this backup: restore a snapshot at your provider.'
  else
    say 'Before the first start, give each file redis-*.tar to the first node of its master. With Compose:'
    say
    say '  docker compose run --rm secrets'
    say '  docker compose run --rm -T --no-deps NODE sh /ops/redis/restore.sh <FILE'
    say
  fi
  say "See docs/backup.md#$section, and for a folder archive/ also docs/backup.md#restore-the-archive."
}

# One node of each master. A node that is not in sync refuses, and the next one is asked.
save_redis() {
  if [ "$deployment" = managed ]; then warn 'A managed Redis is not in the backup. Use the snapshots of your provider.' && return; fi
  nodes=$(redis_nodes) refusals=''
  [ -n "$nodes" ] || fail 'No Redis node runs here.'
  for node in $nodes; do
    file=$work/redis-$(shard_of "$node").tar
    [ ! -e "$file" ] || continue
    need_space "$target" $((spare_kb + $(redis_size "$node" 2>/dev/null | awk '{ kb = $1 } END { printf "%.0f", kb }'))) 'the backup'
    # Through cat, so that an error of the disk is not taken for one of Redis.
    node_said=$({ { at_node "$node" backup.sh || say "$node has failed." >&2; } | cat >"$file"; } 2>&1) ||
      fail "$target cannot be written: $(say "$node_said" | grep '^cat: ' || say "$node_said")"
    case $node_said in *"$node has failed.") rm "$file" && refusals="$refusals $node_said" ;; esac
  done
  for node in $nodes; do
    [ -e "$work/redis-$(shard_of "$node").tar" ] || fail "Redis could not be saved:$refusals"
  done
  case $deployment:$(find "$work" -name 'redis-*.tar' | grep -c .) in
    cluster:"$shards") ;;
    cluster:*) fail 'A shard of Redis has no running node here.' ;;
  esac
}
shard_of() { if [ "$deployment" = cluster ]; then say "$1" | cut -d - -f 2; else say all; fi; }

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
  check_source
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
  need_space "$(drill_disk)" $((DRILL_SPARE_KB + $(du -sk "$backup" | cut -f 1))) 'the drill'
  # The next backup shares its files, and verifies only those that are newer than this one.
  at_exit '[ "$exit_code" -eq 0 ] || touch -c -t 198001020000 "$backup/backup.json" 2>/dev/null'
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
  run_proofs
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
