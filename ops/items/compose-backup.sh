# What backup.sh needs of Docker Compose.
# shellcheck shell=sh disable=SC2034,SC2154

# The path of the last backup, for "doctor".
LAST_BACKUP=.last-backup
# While a restore is unfinished: the backup, when the restore began, and the time up to which it brings items back.
RESTORING=.restoring
MAX_OWN_KB=100000

backup_step() {
  ! hides_programs "$target" || fail "Backups cannot be in $target, which the containers need. Choose a folder below it."
  compose run --rm --no-deps -T --user "$user" --cap-add DAC_OVERRIDE --volume "$target:$target" api node "$STEPS" "$@" </dev/null
}
remember_backup() { say "$backup" >"$LAST_BACKUP" || true; }
redis_size() { docker compose exec -T "$1" du -sk /data/appendonlydir </dev/null; }
drill_disk() { docker info --format '{{.DockerRootDir}}'; }
restore_commands() {
  if [ -f ops/unpacked ]; then say "  docker run --rm $(setting IMAGE) unpack | tar -x"; else clone_command; fi
  say "  ./items restore $(quoted "$backup")"
}
# at_node NODE SCRIPT ARGUMENT…: a script of ops/redis in its container. A backup is noted only when all its parts are done.
at_node() { container=$1 script=$2 && shift 2 && docker compose exec -T --env NOTE=no "$container" sh "/ops/redis/$script" "$@" </dev/null; }

# The operator's files and folders in this directory, other than keys and certificates: those that .env or a compose file names.
own_paths() {
  {
    ls -d .env ./*.env ./*.own.* 2>/dev/null || true
    find ops -name '*.own.*' | sed 's/^/edited:/'
    setting COMPOSE_FILE | tr : '\n'
    say "$config" | sed -nE 's/^ *(source|context|file): "?(\/[^"]*)"?$/\2/p'
    # In a checkout, also our files that the operator has edited.
    [ ! -d .git ] || git diff --name-only HEAD -- docker-compose.yml nginx.conf ops 2>/dev/null | sed 's/^/edited:/' || true
  } | while IFS= read -r path; do
    path=${path#"$home"/} && path=${path#./}
    case $path in
      edited:*) [ ! -f "${path#edited:}" ] || say "${path#edited:}" ;;
      '' | /* | ../* | ops/* | nginx.conf | docker-compose.yml | docker-compose.override.yml) ;;
      *) case $home/$path/ in "$keys_dir"/* | "$tls_dir"/*) ;; *) [ ! -e "$path" ] || say "$path" ;; esac ;;
    esac
  done | sort -u
}

# copy_settings FOLDER
copy_settings() {
  cp -pRL "$keys_dir" "$1/keys"
  cp -pRL "$tls_dir" "$1/tls"
  mkdir "$1/files"
  archive_volume=$(setting ARCHIVE_VOLUME)
  own_paths | while IFS= read -r path; do
    case $target/ in "$home/$path"/*) continue ;; esac
    [ "$home/$path" != "$(in_home "$archive_volume")" ] || continue
    if [ "$(du -skL "$path" | cut -f 1)" -gt "$MAX_OWN_KB" ]; then
      warn "$path has more than $((MAX_OWN_KB / 1000)) MB, and is not in the backup. Back it up yourself."
    elif [ ! -e "$1/files/$path" ]; then
      (umask 022 && mkdir -p "$(dirname "$1/files/$path")")
      cp -pRL "$path" "$1/files/$path"
    fi
  done
  setting COMPOSE_FILE | tr : '\n' | while IFS= read -r path; do
    case ${path#"$home"/} in /* | ../*) warn "$path is outside this directory, and is not in the backup. Back it up yourself." ;; esac
  done
}

# The script that unpacks a folder of the backup in a container. The label comes last, because it says that the copy is whole.
# Backups read the files as another user.
UNPACK='cd "$0" && tar -xf - --no-overwrite-dir && find . -mindepth 1 -user "$(id -u)" -exec chmod go+rX {} +'
pack_archive() { (cd "$backup/archive" && { ls | grep -vx archive.json || true; echo archive.json; } | tar -cf - -T -); }

restore() {
  case $deployment in small | sentinel) ;; *) fail 'The .env here is not that of a small or Sentinel deployment on one machine. Restore in a new folder.' ;; esac
  [ -z "$(value_in "$facts" keyPrefix)" ] || fail 'The backup has a REDIS_KEY_PREFIX, which Compose does not support. Restore it with --data DIR.'
  # Redis gets its data last. Until then, a restore can begin again.
  if [ "$(head -n 1 "$RESTORING" 2>/dev/null)" != "$backup" ] || ! files_in "${project}_redis-1" | grep -qx appendonlydir; then
    refuse_data
    say 'Restoring the settings.'
    restore_settings
    need_current_image
    keep_redis "$backup/redis-all.tar"
    check_env
    step_in archiver check-archive "$archive_id" "$bucket"
    # Asked now, because the restored service adds to the archive.
    archived_until=$(step_in archiver archived-until)
    { say "$backup" && date -u +%Y-%m-%dT%H:%M:%SZ && printf '%s\n' "$began" "$archived_until" | sort | tail -n 1; } >"$RESTORING"
    at_exit say_how_to_go_on
    say 'Restoring the data.'
    restore_data
  else
    at_exit say_how_to_go_on
    say 'The data is in place already.'
  fi
  restore_began=$(sed -n 2p "$RESTORING") restored_until=$(tail -n 1 "$RESTORING")

  say 'Starting the service.'
  if [ "$deployment" = small ]; then start redis-1; else start redis-1 redis-2 redis-3 sentinel-1 sentinel-2 sentinel-3 keeper; fi
  # The instances hold webhooks until Redis has caught up. That of the small deployment cannot start without its archiver.
  [ "$deployment" = small ] || compose up --detach --scale archiver=0
  # Before the archiver starts, so that only one process catches up. Reading every file takes longer, and comes afterwards.
  step_in archiver catch-up --no-verify
  compose up --detach
  say 'Verifying Redis and the archive.'
  step_in archiver catch-up
  start
  note backup "$(value_in "$facts" beganSeconds)" || true
  remember_backup
  rm "$RESTORING"
  is_whole=yes
  step_in api check-secrets || is_whole=$lacks_key
  step_in api await-held || is_whole=
  counts=$(step_in archiver count "$restore_began")
  say "$counts" | sed 1d
  items=$(say "$counts" | head -n 1)
  items="${items%%, the newest*}, up to $restored_until"
  say "What was acknowledged after $restored_until is missing, unless your senders repeat it."
  find_url
  public_url=$(setting PUBLIC_URL)
  [ -n "$is_whole" ] || fail "Restored $items, but the problem above remains."
  say "Restored $items. The service runs at ${public_url:-$url}"
}

say_how_to_go_on() { [ ! -e "$RESTORING" ] || say 'items: The restore is not finished. To go on, run it again.' >&2; }

restore_data() {
  # An archive that has survived is newer than its copy.
  if [ -d "$backup/archive" ]; then
    pack_archive | compose run --rm --no-deps -T archiver sh -ec "if [ -e /archive/archive.json ]; then cat >/dev/null; else $UNPACK; fi" /archive
  fi
  if [ -d "$backup/holding/held" ]; then
    case $(setting HOLD_URL) in
      '' | /holding) tar -C "$backup/holding" -cf - held | compose run --rm --no-deps -T api sh -ec "$UNPACK" /holding ;;
      *) fail 'The backup has held webhooks, and HOLD_URL names another location. Restore without HOLD_URL, and set it afterwards.' ;;
    esac
  fi
  compose run --rm --no-deps -T redis-1 sh /ops/redis/restore.sh <"$backup/redis-all.tar" >/dev/null
}

# files_in VOLUME: nothing if it does not exist.
files_in() {
  docker volume inspect "$1" >/dev/null 2>&1 || return 0
  docker run --rm --network none --user 0 --volume "$1:/found:ro" "$(image_of redis-1)" ls -A /found </dev/null
}

# Asks Docker and not Compose, which would create what it looks at.
refuse_data() {
  restored_project=$project
  if [ ! -e .env ] && [ -e "$scratch/files/.env" ]; then
    restored_project=$(docker compose --file docker-compose.yml --env-file "$scratch/files/.env" config | sed -n 's/^name: //p' | tr -d '"')
  fi
  for volume in $(docker volume ls --quiet --filter "label=com.docker.compose.project=$restored_project" | grep -E '_(redis|sentinel)(-[0-9]+)+$'); do
    found=$(files_in "$volume")
    # restore.sh leaves such a folder if it is killed.
    ! say "$found" | grep -qvE '^(restore\.[0-9]+)?$' || fail "The volume $volume has data, and a restore never overwrites data. Nothing was changed.
To test the backup, add --drill. To replace this installation, first delete it with ALL its items: docker compose --project-name $restored_project down --volumes
If \"install\" has made it, also delete its .env and keys/api-keys.json, so that those of the backup are used."
  done
  # Instances may go on without Redis, and hold webhooks. Those stay in their volume.
  [ "$restored_project" != "$project" ] || compose stop
}

restore_settings() {
  # The image of unpacked files is their own, which may be newer than that of the backup.
  if [ -f ops/unpacked ]; then need_image && given_image=$image; fi
  # After a failure, the .env of the backup stays, so that it can be corrected.
  if [ -e .env ] || [ -e "$scratch/files/.env" ]; then is_new=; else is_new=yes; fi
  for path in $(cd "$scratch/files" 2>/dev/null && find docker-compose.yml nginx.conf ops -type f ! -name '*.own.*' 2>/dev/null); do
    if [ -e "$path" ] && ! cmp -s "$scratch/files/$path" "$path"; then
      mv "$scratch/files/$path" "$scratch/files/$path.from-backup"
      warn "You had edited $path. Your version is now $path.from-backup: take your changes from there."
    fi
  done
  if [ -n "$given_image" ] && [ -e "$scratch/files/.env" ]; then
    (cd "$scratch/files" && write_env "$(env_without IMAGE && say "IMAGE=$(quoted "$given_image")")")
  fi
  add_missing "$scratch/files" "$home"
  read_settings
  edit_env
  if [ -n "$is_new" ]; then
    [ "$(value_in "$facts" deployment)" != small ] || set_setting SMALL 1
    [ -z "$bucket" ] || { default_setting ARCHIVE_URL "$bucket" && default_setting ARCHIVE_REGION "$(value_in "$facts" region)"; }
  fi
  set_image
  keep_env
  read_settings
  add_missing "$scratch/keys" "$keys_dir"
  add_missing "$scratch/tls" "$tls_dir"
  mkdir -p "$keys_dir" "$tls_dir"
  chmod a+rx "$keys_dir"
  restore_key "$keys_dir/setup.key"
}

# The containers of a drill have no network, so they can neither push nor reach a bucket. Compose does not know them.
start_drill() {
  need_image
  redis_image=$(sh ops/compose/keep-redis.sh --print "$backup/redis-all.tar")
  drill_name=$project-drill-$$
  at_exit 'docker rm --force --volumes "$drill_name" "$drill_name-step" >/dev/null 2>&1; docker volume rm --force "$drill_name-redis" "$drill_name-archive" >/dev/null'
  drill_archive=$drill_name-archive:/archive
  if [ -z "$bucket" ]; then
    pack_archive | docker run --rm --interactive --network none --volume "$drill_archive" "$image" sh -ec "$UNPACK" /archive
  else
    say "Copying the archive from $bucket."
    copy_bucket
  fi
  set -- --network none --user redis --volume "$drill_name-redis:/data" --volume "$home/ops/redis:/ops/redis:ro"
  docker run --rm --interactive "$@" "$redis_image" sh -ec 'sh /ops/redis/restore.sh; sh /ops/redis/make-secrets.sh /data/secrets' \
    <"$backup/redis-all.tar" >/dev/null
  # If memory runs out, the kernel ends the drill, and not the service.
  docker run --detach --init --name "$drill_name" --oom-score-adj 1000 --env ANNOUNCE=127.0.0.1 --env SECRETS=/data/secrets/replication \
    --env REDIS_MAXMEMORY=1000gb --env REDIS_REWRITE=off --env "REDIS_KEY_PREFIX=$(value_in "$facts" keyPrefix)" "$@" "$redis_image" sh /ops/redis/start-small.sh >/dev/null
  until [ "$(docker exec --env SECRETS=/data/secrets/operator "$drill_name" sh /ops/redis/cli.sh 127.0.0.1:6379 ping 2>/dev/null)" = PONG ]; do
    [ "$(docker inspect --format '{{.State.Running}}' "$drill_name")" = true ] || { docker logs --tail 5 "$drill_name" >&2; fail 'Redis cannot load the backup.'; }
    sleep 1
  done
}

# With the settings and the network of this installation, or else with the .env of the backup.
copy_bucket() {
  if [ "$(setting ARCHIVE_URL)" = "$bucket" ]; then
    # The first use gives the volume its owner.
    docker run --rm --network none --volume "$drill_archive" "$image" true
    compose run --rm --no-deps -T --volume "$drill_name-archive:/copy" api node "$STEPS" copy-bucket /copy </dev/null
    return
  fi
  touch "$scratch/files/.env"
  docker compose --file docker-compose.yml --env-file "$scratch/files/.env" config --environment | grep -E '^ARCHIVE_(ACCESS_KEY_ID|SECRET_ACCESS_KEY)=' >"$scratch/bucket.env" || true
  docker run --rm --env-file "$scratch/bucket.env" --env "ARCHIVE_URL=$bucket" --env "ARCHIVE_REGION=$(value_in "$facts" region)" \
    --volume "$drill_archive" "$image" node "$STEPS" copy-bucket /archive </dev/null
}

# drill_step ROLE STEP
drill_step() {
  role=$1
  set -- "$image" node "$STEPS" "$2"
  if [ "$role" = service ] && [ -n "$key_file" ]; then set -- --user "$user" --volume "$key_file:/setup.key:ro" --env SETUP_KEY_FILE=/setup.key "$@"; fi
  REDIS_PASSWORD=$(docker exec "$drill_name" cat "/data/secrets/$role/password") \
    docker run --rm --init --name "$drill_name-step" --no-healthcheck --network "container:$drill_name" --oom-score-adj 1000 --volume "$drill_archive" \
    --env REDIS_URL=redis://127.0.0.1:6379 --env "REDIS_USERNAME=$role" --env REDIS_PASSWORD --env ARCHIVE_URL=/archive \
    --env "REDIS_KEY_PREFIX=$(value_in "$facts" keyPrefix)" "$@" </dev/null
}

# Three containers, because each gets only the secrets of its role. src/operator/local/restore.ts runs these steps in one process.
run_proofs() {
  drill_step archiver catch-up
  drill_step service check-secrets || [ -n "$lacks_key" ]
  items=$(drill_step archiver count)
}

is_same_installation() { is_running && [ "$(step_in api archive-id 2>/dev/null)" = "$archive_id" ]; }
