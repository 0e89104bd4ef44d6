# What doctor.sh needs of Docker Compose.
# shellcheck shell=sh disable=SC2034,SC2154

examine() {
  if ! docker volume inspect "${project}_secret-service" >/dev/null 2>&1; then
    say 'Nothing is installed here. Run "./items install", or "./items restore DIR".'
    return
  fi
  [ ! -e "$RESTORING" ] || say "A restore is not finished. Run \"./items restore $(quoted "$(head -n 1 "$RESTORING")")\" again."
  # First, because the checks that start a container fail on a full disk.
  find_full_disk "$(docker info --format '{{.DockerRootDir}}')"
  memory_shortage "$deployment" "$(setting REDIS_MAXMEMORY)"
  run_check 'The containers' examine_containers
  # On a copy, because the check notes the kind of deployment.
  said=$(compose run --rm --no-deps -T secrets sh -c \
    'cp "$SHARDS_FILE" /dev/shm/shards; SHARDS_FILE=/dev/shm/shards sh /project/ops/compose/check-settings.sh /project /keys' 2>&1 </dev/null) ||
    say "$(say "$said" | tail -n 1 | sed 's/^check-settings: //'). Correct .env."
  said=$(compose run --rm --no-deps -T nginx sh /ops/nginx/start.sh -t 2>&1 </dev/null) ||
    case $said in
      *'Error response from daemon'*) say "Docker cannot start a container: $(say "$said" | tail -n 1). $(fix_for "$said")" ;;
      *) say "nginx rejects its configuration: $(say "$said" | grep -v 'test failed' | tail -n 1). Correct that file." ;;
    esac
  need_image
  if is_running; then run_check 'The status of the service' status_step status --problems; fi
  examine_pushes
  if grep -qsE '^[^#]*(SECRET|PASSWORD|REDIS_URL)[A-Z_]* *[=:].' .env; then find_readable "$home/.env"; fi
  find_readable "$keys_dir/setup.key" "$tls_dir"/*.key "$tls_dir/password-seed" "$home"/*.tar "$home"/backups/*
  examine_backup "$LAST_BACKUP" "$(docker compose exec -T api cat /run/secrets/setup.key 2>/dev/null </dev/null || true)" \
    "$(own_paths | sed 's|^|files/|' && key_paths)"
}

examine_containers() {
  containers=$(docker compose ps --all --format '{{.Service}} {{.State}} {{.Health}}') || return
  say "$containers" | grep -q ' running' || { say 'The service does not run. Run "./items apply".' && return; }
  wanted_services | while read -r service wanted; do
    count=$(docker compose ps --quiet --status running "$service" | grep -c . || true)
    if [ "$count" -eq 0 ]; then
      say "$service does not run. Read \"./items logs $service\", and run \"./items apply\"."
    elif [ "$count" -lt "$wanted" ]; then
      say "Only $count of $wanted containers of $service run. Read \"./items logs $service\", and run \"./items apply\"."
    elif [ "$service" = api ] && [ "$count" -ne "$wanted" ]; then
      say "The number of instances is $count, and the next \"docker compose up\" changes it to $wanted. Run \"./items scale N\" with the number that you want."
    elif say "$containers" | grep -qx "$service running unhealthy"; then
      say "$service is unhealthy. Read \"./items logs $service\"."
    fi
  done
}

# Each service that should keep running, and its number of containers.
wanted_services() {
  say "$config" | sed -n '/^services:$/,/^[a-z]/p' | awk '
    function flush() { if (name != "" && replicas > 0 && !ends) print name, replicas }
    /^  [^ ]+:$/ { flush(); name = substr($1, 1, length($1) - 1); replicas = 1; ends = 0 }
    /^      replicas: / { replicas = $2 + 0 }
    /^    restart: "?no"?$/ { ends = 1 }
    END { flush() }'
}

examine_pushes() {
  show_instance_findings step_in api
  if [ "$deployment" = small ]; then set -- api container
  elif wanted_services | grep -q '^push '; then set -- push container
  else set -- api none; fi
  say "$stored" | run_check 'The endpoints of pushes' compose run --rm --no-deps -T "$1" node "$STEPS" check-endpoints "$2"
}
