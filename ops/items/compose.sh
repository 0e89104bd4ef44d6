# How ./items runs things with Docker Compose, and the commands that change nothing in .env.
# shellcheck shell=sh disable=SC2034,SC2154

STEPS=/app/src/operator/main.ts

compose() { docker compose --progress quiet "$@"; }
in_home() { case $1 in /*) say "$1" ;; \~/*) say "$HOME/${1#??}" ;; *) say "$home/${1#./}" ;; esac; }
is_running() { [ -n "$(docker compose ps --quiet api)" ]; }
not_running='The service does not run in Docker. "./items install" starts it, and "./items doctor" says what is wrong.
If you have started it with "npm run up", add "--data items-data" to this command, or the folder of its --keep.'
need_running() { is_running || fail "$not_running"; }
need_status() { is_running || { say "$not_running" && exit 3; }; }
# fix_for OUTPUT: what to do if Docker has said that something else on this machine is in the way.
fix_for() {
  case $1 in
    *'Pool overlaps'*) say 'Another network has this IP range. Choose a free one in .env, such as DATA_NETWORK=10.89.241.' ;;
    *'port is already allocated'* | *'address already in use'*) say 'That port is taken. Choose a free PORT, TLS_PORT or STATUS_PORT in .env.' ;;
    *'bind source path does not exist'*) say 'Restore that folder from a backup, or correct KEYS_DIR or TLS_DIR in .env. If it was empty, create it.' ;;
  esac
}
memory_bytes() { docker info --format '{{.MemTotal}}'; }
# as_typed_here: the service knows the folder of the keys as /keys.
as_typed_here() {
  KEYS=$(quoted "${keys_dir#"$home"/}") awk '{
    while (match($0, /(^| )\/keys([\/ ,]|$)/)) {
      at = RSTART + (substr($0, RSTART, 1) == " ")
      printf "%s%s", substr($0, 1, at - 1), ENVIRON["KEYS"]
      $0 = substr($0, at + 5)
    }
    print
  }'
}
cron_command() { printf 'PATH=%s:/usr/bin:/bin %s' "$(quoted "$(dirname "$(command -v docker)")")" "$(quoted "$home/items")"; for word; do printf ' %s' "$(quoted "$word")"; done; }

open_deployment() {
  cd "$home" || exit
  command -v docker >/dev/null || fail 'Docker is not installed: see https://docs.docker.com/engine/install/. For "npm run up", add --data DIR.'
  security=$(docker info --format '{{.SecurityOptions}}' 2>/dev/null) && [ -n "$security" ] ||
    fail 'Docker does not answer. Start it, or run this as a user who may use it.'
  # Files that a container writes must belong to the user. With rootless Docker, that is its root.
  case $security in *rootless*) user=0:0 ;; *) user=$(id -u):$(id -g) ;; esac
  given_image=
  need_readable "$home/.env"
  has_compose_files || fail 'Nothing was changed.'
  read_settings
  case ${verb:-} in install | apply | scale | grow | update | key | backup) refuse_other_copy ;; esac
}

# Compose knows a deployment by its name alone, so a second copy would give it other API keys, certificates and settings.
refuse_other_copy() {
  started_in=$(docker compose ps --all --format '{{.Label "com.docker.compose.project.working_dir"}}' api 2>/dev/null | head -n 1)
  [ -z "$started_in" ] || [ ! -f "$started_in/docker-compose.yml" ] || [ "$(cd "$started_in" && pwd -P)" = "$(pwd -P)" ] ||
    fail "The deployment $project was started in $started_in. Run this there. For a second deployment, set another COMPOSE_PROJECT_NAME, other ports and DATA_NETWORK in .env. Nothing was changed."
}

read_settings() {
  settings=$(docker compose config --environment) && config=$(docker compose config) ||
    fail 'Compose cannot read .env or a compose file. Correct what it names above. It needs Compose 2.27.2 or later.'
  project=$(say "$config" | sed -n 's/^name: //p' | tr -d '"')
  keys_dir=$(setting KEYS_DIR) && keys_dir=$(in_home "${keys_dir:-keys}")
  tls_dir=$(setting TLS_DIR) && tls_dir=$(in_home "${tls_dir:-tls}")
  shards=$(setting SHARDS) && shards=${shards:-1}
  if [ -n "$(setting REDIS_URL)" ]; then deployment=managed
  elif [ -n "$(setting SMALL)" ]; then deployment=small
  elif [ "$shards" != 1 ]; then deployment=cluster
  elif [ -n "$(setting HOST_ADDRESS)" ]; then deployment=machines
  else deployment=sentinel; fi
  image=
}

# The image that these files were unpacked from. A container does not know the name of its image, so each one is asked.
origin_image() {
  candidates=$(docker image ls --filter label=item-integration.command=items --format '{{.Repository}}:{{.Tag}}' | grep -v '<none>' || true)
  # "update VERSION" replaces the tag, so a name with this version is best, and one that Compose has given is worst.
  for candidate in $({ say "$candidates" | grep ":$(version_in <package.json)\$" || true; say "$candidates" | grep -v ':latest$' || true; say "$candidates"; } | awk '!seen[$0]++'); do
    if docker run --rm --network none "$candidate" cat /deployment/ops/unpacked </dev/null 2>/dev/null | cmp -s - ops/unpacked; then
      say "Using the image $candidate, which these files came from. --image NAME chooses another name." >&2
      say "$candidate" && return
    fi
  done
  fail 'The image that these files came from is not on this machine. Name it with "./items install --image NAME", or the same option of "restore".'
}

# Sets $image, and builds or pulls it if it is missing.
need_image() {
  [ -z "$image" ] || return 0
  image=${given_image:-$(setting IMAGE)}
  if [ -z "$image" ] && [ -f ops/unpacked ]; then
    image=$(origin_image) || exit
  elif [ -z "$image" ]; then
    image=$project-api
    docker image inspect "$image" >/dev/null 2>&1 || { say 'Building the image, which takes some minutes.' && compose build api; } >&2 ||
      fail 'The image could not be built.'
  elif ! docker image inspect "$image" >/dev/null 2>&1; then
    docker pull "$image" >&2 || fail "The image $image could not be pulled."
  fi
  [ "$(docker image inspect --format '{{index .Config.Labels "item-integration.command"}}' "$image")" = items ] ||
    fail "The image $image is older than this directory. Run \"./items update\" first."
}

# Like need_image, for a command that starts the service. Another checkout may have built the images of this name.
need_current_image() {
  if [ -z "$given_image$(setting IMAGE)" ] && [ ! -f ops/unpacked ]; then
    say 'Building the images, which takes some minutes the first time.'
    compose build || fail 'The images could not be built.'
  fi
  need_image
}

# in_image DOCKER_OPTION… IMAGE COMMAND…: as the user, and unable to write outside the folders that it gets.
# Only root gets the capability: it can use the files of other users, as on the host.
in_image() { docker run --rm --init --read-only --cap-drop ALL --cap-add DAC_OVERRIDE --security-opt no-new-privileges --no-healthcheck --user "$user" "$@"; }
# plain_step FOLDER STEP…: without settings and network. It can read FOLDER.
plain_step() {
  need_image
  folder=$1
  shift
  ! hides_programs "$folder" || fail "Backups cannot be in $folder, which the containers need. Move them to a folder below it."
  in_image --network none --volume "$folder:$folder:ro" "$image" node "$STEPS" "$@" </dev/null
}
# step_in SERVICE STEP…: with the settings, secrets and networks of the service.
step_in() {
  service=$1
  shift
  compose run --rm --no-deps -T "$service" node "$STEPS" "$@" </dev/null
}

instance_step() { step_in api "$@"; }
sweep_archive() { pass_to_archiver sweep; }

# hides_programs PATH: whether a mount there would hide programs of the image.
hides_programs() {
  case $1/ in
    // | /app/ | /app/client/* | /app/node_modules/* | /app/package.json/ | /app/src/*) ;;
    /bin/* | /deployment/* | /dev/* | /etc/ | /lib*/* | /proc/* | /sys/* | /usr/ | /usr/local/ | /usr/lib/*) ;;
    *) false ;;
  esac
}

# with_user_files DOCKER_OPTION… -- COMMAND…: in the directory of the caller, and with each folder that an argument names.
with_user_files() {
  need_image
  mounted='' is_command='' workdir=$caller
  # An installation can be in /app, as the programs of the image are.
  if [ "$caller" = /app ]; then workdir=/app-of-host && set -- --volume "/app:$workdir" "$@"; fi
  for word in "$@" "$caller" "$keys_dir"; do
    if [ "$word" = -- ]; then is_command=yes; fi
    [ -n "$is_command" ] || continue
    case ${word#--*=} in /* | ../*) named_path=$(absolute "${word#--*=}") ;; *) continue ;; esac
    if [ -d "$named_path" ]; then folder=$named_path; else folder=$(dirname "$named_path"); fi
    folder=$(cd "$folder" 2>/dev/null && pwd) || folder=/
    if [ "$folder" = /app ] && [ -f "$named_path" ]; then folder=/app/${named_path##*/}; fi
    case $mounted in *"<$folder>"*) continue ;; esac
    mounted="$mounted<$folder>"
    hides_programs "$folder" || set -- --volume "$folder:$folder" "$@"
  done
  is_command=
  for word; do
    shift
    if [ "$word" = -- ] && [ -z "$is_command" ]; then is_command=yes word=$image; fi
    set -- "$@" "$word"
  done
  in_image --workdir "$workdir" "$@"
}

# For sh -c: runs the program of the command $0. The image names it, because it can be of another release than these files.
# shellcheck disable=SC2016
RUN_PROGRAM='exec node "/app/$(awk -v name="$0" "\$1 == name { print \$3 }" /deployment/ops/items/commands.txt).ts" "$@"'

run_key() {
  with_user_files --network none --env "KEYS_DIR=$keys_dir" -- sh -c "$RUN_PROGRAM" key "$@" </dev/null
}

# Sets $url, at which this machine reaches nginx, and $url_name and $address, which it must resolve to.
find_url() {
  address=$(setting PUBLISH)
  case $address in '' | 0.0.0.0 | ::) address=127.0.0.1 ;; esac
  port=$(setting PORT) tls_port=$(setting TLS_PORT)
  url_name=localhost url=http://$address:${port:-8080}
  [ -s "$tls_dir/compose.env" ] || return 0
  # A public certificate does not have the name localhost.
  url_name=$(setting PUBLIC_URL | sed -n 's|^https://\([^:/]*\).*|\1|p')
  [ -n "$url_name" ] || url_name=$(openssl x509 -in "$tls_dir/nginx.crt" -noout -text 2>/dev/null | sed -n 's/^ *DNS:\([^,]*\).*/\1/p' | tr '*' x)
  url_name=${url_name:-localhost}
  url=https://$url_name:${tls_port:-8443}
}

pass_on() {
  # The command of a checkout also works without Docker, with ITEMS_URL or --url.
  if ! command -v docker >/dev/null && [ -f "$home/release/items.mjs" ] && [ "$verb" != archive ]; then
    exec node "$home/release/items.mjs" "$verb" "$@"
  fi
  open_deployment
  case $verb in
    archive)
      # The help needs no installation.
      if [ -n "$wants_help" ]; then with_user_files --network none -- sh -c "$RUN_PROGRAM" archive --help </dev/null; else pass_to_archiver "$@"; fi
      ;;
    shards)
      [ "$deployment" = cluster ] || fail '"shards" is for a Redis Cluster, see docs/redis.md#several-redis-masters.'
      compose run --rm -T shards "$@"
      ;;
    check-files) with_user_files --env "KEYS_DIR=$keys_dir" -- sh -c "$RUN_PROGRAM" check-files "$@" </dev/null ;;
    *)
      find_url
      set -- -- node /app/client/dist/cli.js "$verb" "$@"
      # The container cannot write to /tmp, and a table from standard input needs a temporary file.
      [ "$verb" != import ] || set -- --env TMPDIR=. "$@"
      [ ! -r "$tls_dir/ca.crt" ] || set -- --volume "$tls_dir/ca.crt:/ca.crt:ro" --env NODE_EXTRA_CA_CERTS=/ca.crt "$@"
      [ ! -r /etc/localtime ] || set -- --env "TZ=${TZ:-$(readlink /etc/localtime | sed 's|.*/zoneinfo/||')}" "$@"
      if [ -t 0 ] && [ -t 1 ]; then set -- --tty "$@"; fi
      case $url_name in *[!0-9.]*) set -- --add-host "$url_name:$address" "$@" ;; esac
      with_user_files --interactive --network host --env "ITEMS_URL=${ITEMS_URL:-$url}" --env ITEMS_API_KEY "$@"
      ;;
  esac
}

pass_to_archiver() {
  case ${1:-}:${2:-} in
    recover:*) compose run --rm --no-deps -T api node src/archiver/command.ts "$@" ;;
    copy:*://* | copy: | copy:-*) compose run --rm --no-deps -T archiver node src/archiver/command.ts "$@" ;;
    copy:*)
      folder=$(absolute "$2")
      shift 2
      (umask 077 && mkdir -p "$folder")
      compose run --rm --no-deps -T --user "$user" --cap-add DAC_OVERRIDE --volume "$folder:/copy" archiver node src/archiver/command.ts copy /copy "$@"
      ;;
    *) compose run --rm --no-deps -T archiver node src/archiver/command.ts "$@" ;;
  esac </dev/null
}

status_url() { port=$(setting STATUS_PORT) && say "http://127.0.0.1:${port:-8082}"; }
# status_step STEP [OPTION]: it reads the status page.
status_step() { need_image && in_image --network host "$image" node "$STEPS" "$1" "$(status_url)" ${2:+"$2"} </dev/null; }

verb_logs() {
  services=$(docker compose config --services | sort)
  option=
  for word; do
    # Compose prints nothing for a service that it does not know.
    case $option:$word in
      --tail:* | -n:* | --since:* | --until:* | --index:* | *:-*) ;;
      *) say "$services" | grep -qxF -e "$word" || misuse "There is no service \"$word\" here, only $(say "$services" | paste -sd ' ' -)." ;;
    esac
    option=$word
  done
  docker compose logs --tail 100 "$@"
}
