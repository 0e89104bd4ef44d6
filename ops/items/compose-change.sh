# The commands that change .env, and apply it.
# shellcheck shell=sh disable=SC2034,SC2154

# edit_env: until keep_env, a failure brings back the former .env.
edit_env() {
  former_env=$(cat .env 2>/dev/null || true) is_env_edited=yes
  if [ -e .env ]; then had_env=yes; else had_env= && (umask 077 && say '# Written by ./items. .env.example lists all settings, and "./items apply" applies a change.' >.env); fi
  at_exit 'if [ -n "$is_env_edited" ]; then if [ -n "$had_env" ]; then write_env "$former_env"; else rm -f .env; fi; fi'
}
keep_env() { is_env_edited=; }
# write_env TEXT: completely or not at all, and with the mode and owner of the file.
write_env() { cp -p .env .next.env && say "$1" >.next.env && mv .next.env .env; }
# Compose prefers the shell to .env.
refuse_shell_value() {
  ! in_shell=$(printenv "$1") || [ "$in_shell" = "$2" ] || fail "$1 is set in your shell, which hides the one in .env. Run \"unset $1\" first."
}
# An editor on Windows can put a byte order mark before the first line.
env_without() { grep -vE "^($(printf '\357\273\277'))?[[:space:]]*(export[[:space:]]+)?$1[[:space:]]*[=:]" .env || true; }
unset_setting() { refuse_shell_value "$1" '' && write_env "$(env_without "$1")"; }
# set_setting NAME VALUE
set_setting() {
  refuse_shell_value "$1" "$2"
  [ "$(setting "$1")" != "$2" ] || [ "$(env_without "$1")" = "$(cat .env)" ] || return 0
  case $2 in *\'* | *'
'*) fail "The value of $1 has a quote or a line break. Write it into .env yourself." ;; esac
  write_env "$(env_without "$1" && printf '%s=%s' "$1" "$(quoted "$2")")"
}
# default_setting NAME VALUE: unless the operator has chosen one.
default_setting() { [ -n "$(setting "$1")" ] || set_setting "$1" "$2"; }

# Unpacked files cannot be built, so .env must name their image.
set_image() {
  if [ -n "$given_image" ] || [ -f ops/unpacked ]; then need_image && set_setting IMAGE "$image"; fi
  # Containers run as other users.
  [ ! -f ops/unpacked ] || chmod -R a+rX ops nginx.conf
}

# keep_redis [TAR]: chooses a Redis that can read the data, or this backup.
keep_redis() {
  sh ops/compose/keep-redis.sh "$@" || fail 'No container was changed.'
  read_settings
}

# check_env [OPTION…]: runs the service "secrets". Its lines about new passwords are noise. The others are for the operator.
check_env() {
  # Compose notices that only when it replaces the container.
  for port_name in PORT TLS_PORT STATUS_PORT PROMETHEUS_PORT ALERTMANAGER_PORT; do
    case $(setting "$port_name") in
      '' | [0-9] | [0-9][0-9] | [0-9][0-9][0-9] | [0-9][0-9][0-9][0-9] | [0-9]*-[0-9]*) ;;
      [0-9][0-9][0-9][0-9][0-9]) [ "$(setting "$port_name")" -le 65535 ] ;;
      *) false ;;
    esac || fail "$port_name must be a port number up to 65535, not \"$(setting "$port_name")\". Nothing was changed."
  done
  said=$(compose run --rm --no-deps -T "$@" secrets 2>&1 </dev/null) || { say "$said" >&2; fix_for "$said" >&2; fail 'Nothing was changed.'; }
  say "$said" | grep -vE '^$|^make-secrets: wrote|^install-setup-key: made' || true
}

warn_of_load() {
  shortage=$(cpu_shortage)
  [ -z "$shortage" ] || warn "$shortage. While new instances start, senders can get no answer in time."
}

# start [SERVICE…]
start() {
  # Compose does not wait for a container that is unhealthy. It may only lack one that starts now, as nginx lacks the instances.
  for start_pause in 5 10 15 30 0; do
    start_said=$(compose up --detach --wait "$@" 2>&1) && start_status=0 || start_status=1
    case $start_status$start_said in
      1*' is unhealthy'*) sleep "$start_pause" ;;
      *) break ;;
    esac
  done
  [ -z "$start_said" ] || { say "$start_said" && fix_for "$start_said"; } >&2
  [ "$start_status" = 1 ] || return 0
  docker compose ps --all --format '{{.Service}} {{.State}} {{.Health}}' | awk '$1 != "secrets" && ($2 != "running" || $3 == "unhealthy") { print $1 }' |
    sort -u | while read -r stopped; do docker compose logs --tail 3 "$stopped" >&2; done
  fail 'The service did not start. Correct what the lines above name, and run this command again.'
}

make_certificates() {
  if command -v openssl >/dev/null; then sh ops/tls/make-certificates.sh "$@"; return; fi
  in_image --network none --volume "$home:$home:ro" --volume "$tls_dir:$tls_dir" --workdir "$home" --entrypoint sh \
    "$(image_of nginx)" ops/tls/make-certificates.sh "$@"
}
image_of() { say "$config" | image_in "$1"; }

verb_install() {
  host='' has_proxy='' is_small=''
  edit_env
  while [ $# -gt 0 ]; do
    case $1 in
      --small) is_small=yes ;;
      --proxy) has_proxy=yes ;;
      --host)
        host=${2:-}
        case $host in '' | [.-]* | *[!A-Za-z0-9.-]*) misuse '--host needs a name such as items.example.com, without https:// and port.' ;; esac
        shift
        ;;
      --image) [ -n "${2:-}" ] || misuse '--image needs a name.'; given_image=$2 && shift ;;
      [A-Z]*=*)
        case ${1%%=*} in *[!A-Z0-9_]*) misuse "\"${1%%=*}\" is no name of a setting." ;; esac
        set_setting "${1%%=*}" "${1#*=}"
        ;;
      *) misuse "There is no option \"$1\"." ;;
    esac
    shift
  done
  [ -z "$has_proxy" ] || [ -n "$host" ] || misuse '--proxy needs --host with the name that the proxy serves.'
  [ -z "$is_small" ] || set_setting SMALL 1
  read_settings
  warn_of_memory "$deployment" "$(setting REDIS_MAXMEMORY)"
  if [ -n "$has_proxy" ]; then
    [ ! -e "$tls_dir/compose.env" ] || fail 'TLS is on here. For a proxy, turn it off first: see "Turn TLS off" in docs/operations.md.'
    set_setting PUBLIC_URL "https://$host"
    default_setting TRUST_PROXY loopback
  elif [ -n "$host" ]; then
    [ -z "$(setting TLS)" ] || unset_setting TLS
    default_setting PUBLISH 0.0.0.0
    default_setting TLS_PORT 443
    tls_port=$(setting TLS_PORT)
    [ "$tls_port" != 443 ] || tls_port=
    set_setting PUBLIC_URL "https://$host${tls_port:+:$tls_port}"
    case $security in
      *rootless*) warn 'By default, rootless Docker cannot publish port 443, and hides the IP addresses of senders. Use --proxy, see docs/proxy.md.' ;;
    esac
  fi
  set_image
  read_settings
  mkdir -p "$keys_dir" "$tls_dir"
  chmod a+rx "$keys_dir"
  refuse_other_instances
  need_current_image
  refuse_other_image
  if [ -n "$host" ] && [ -z "$has_proxy" ]; then set_up_tls; fi
  say 'Checking the settings.'
  keep_redis
  check_env
  keep_env

  admin_key=
  at_exit show_admin_key
  need_api_key "$keys_dir/api-keys.json" "$(setting AUTH)"
  if is_running && [ "$(cat .env)" = "$former_env" ] && [ -z "$host" ] && ! would_replace; then start; else apply_settings; fi
  show_admin_key
  find_url
  public_url=$(setting PUBLIC_URL)
  [ -z "$has_proxy" ] || say "Let your proxy forward https://$host to $url, see docs/proxy.md."
  if [ -n "$host" ] && [ -z "$has_proxy" ] && ! has_own_certificate; then
    say 'Senders do not trust the certificate that was made here. This gets a public one, and keeps it renewed:'
    say "  certbot certonly --standalone -d $host --deploy-hook $(quoted "sh $(quoted "$home/ops/tls/certbot-hook.sh")")"
  fi
  say 'Next: connect a sender in the console, then run "./items backup DIR".'
  say "The service runs at ${public_url:-$url}"
}

# Only an update checks what another version changes, and makes a backup first.
refuse_other_instances() {
  is_running || return 0
  theirs=$(instance_version) ours=$(version_in <package.json)
  if [ "$theirs" = "$ours" ] && [ -z "$(setting IMAGE)" ] && [ -e .git ]; then
    theirs=$(docker compose exec -T api cat COMMIT 2>/dev/null </dev/null || true) ours=$(git rev-parse HEAD 2>/dev/null | cut -c 1-7)
  fi
  [ -z "$theirs" ] || [ -z "$ours" ] || [ "$theirs" = "$ours" ] ||
    fail "The service runs $theirs, and this directory has $ours. Run \"./items update\" first. Nothing was changed."
}

# The name of an image says nothing about its version, and Docker never pulls one that it has.
refuse_other_image() {
  [ -n "$(setting IMAGE)" ] || return 0
  theirs=$(docker run --rm --network none "$image" cat package.json </dev/null | version_in) ours=$(version_in <package.json)
  [ "$theirs" = "$ours" ] ||
    fail "The image $image has version ${theirs:-unknown}, and this directory has $ours. Run \"docker pull $image\", or name another image with --image. Nothing was changed."
  [ -e .git ] && [ ! -f ops/unpacked ] || return 0
  theirs=$(docker run --rm --network none "$image" cat COMMIT </dev/null)
  # A later commit that changes nothing but the changelog names the commit of a release.
  [ -z "$theirs" ] || ! command -v git >/dev/null || git diff --quiet "$theirs" HEAD -- . ':!CHANGELOG.md' 2>/dev/null ||
    fail "The image $image is from commit $theirs, and this directory has another one. Pull or build the image again, or run \"git checkout $theirs\". Nothing was changed."
}

has_own_certificate() { say "$certificates" | grep -q 'kept your own .*/nginx.crt'; }
set_up_tls() {
  # A certificate of ours gets the new name. One of the operator stays.
  if [ "$(value_in "$former_env" PUBLIC_URL)" != "$(setting PUBLIC_URL)" ]; then set -- --renew; fi
  certificates=$(make_certificates "$@" "$tls_dir" "$host")
  ! command -v openssl >/dev/null || openssl x509 -in "$tls_dir/nginx.crt" -checkend $((14 * 86400)) >/dev/null ||
    warn "$tls_dir/nginx.crt expires within 14 days. Renew it, see docs/operations.md#renew-certificates."
}

would_replace() { docker compose --dry-run up --detach 2>&1 | grep -v -e -secrets- | grep -q Recreate; }

# Starts the service, or brings a running one to the current settings.
# The service never looks at a former holding location again.
need_nothing_held() {
  held_at=$(docker compose exec -T api printenv HOLD_URL </dev/null 2>/dev/null) || return 0
  next_hold_url=$(setting HOLD_URL)
  [ -n "$held_at" ] && [ "$held_at" != "${next_hold_url:-/holding}" ] || return 0
  ! status_step status --json | tr -d ' \n' | grep -q '"holding":{[^}]*"webhooks":[1-9]' ||
    fail "HOLD_URL has changed, but webhooks are still held at $held_at. Run this again when \"./items status\" shows none. The service continues as it was."
}

apply_settings() {
  if ! is_running; then
    say 'Starting the service.'
    start
    return
  fi
  need_nothing_held
  had_tls=$(docker inspect --format '{{range .Config.Env}}{{println .}}{{end}}' "$(docker compose ps --quiet api | head -n 1)" | grep -c '^TLS=.' || true)
  if [ "$had_tls" != "$(grep -s '^TLS=.' "$tls_dir/compose.env" | grep -c . || true)" ]; then
    say 'TLS is turned on or off, so all containers restart at once. Senders get no answer meanwhile.'
    start
    return
  fi
  ! is_growing || fail 'SMALL is missing in .env. Run "./items grow", or write SMALL=1 there again.'
  warn_of_load
  sh ops/compose/update.sh --apply
}

verb_apply() {
  no_arguments "$@"
  [ -f .env ] || is_running || fail 'Nothing is installed here. Run "./items install".'
  keep_redis
  check_env
  apply_settings
  say 'The service runs with the current settings.'
}

verb_scale() {
  [ $# -eq 1 ] || misuse 'Name the number of instances.'
  need_number 'The number of instances' "$1" 64
  [ "$deployment" != small ] || fail 'The small deployment has one instance. Run "./items grow" first.'
  need_running
  edit_env
  set_setting INSTANCES "$1"
  check_env
  keep_env
  # Its container has the former number, and "docker compose restart" would write that again. Before Compose 2.35, the
  # next "up" would also restart all that depends on it.
  { docker compose rm --force secrets && docker compose up --no-deps secrets; } </dev/null >/dev/null 2>&1 || true
  warn_of_load
  say "Changing the number of instances from $(docker compose ps --quiet api | grep -c .) to $1."
  start --no-deps --no-recreate api
  if running | grep -qx push; then
    start --no-deps --no-recreate push
    say "Push workers that run now: $(docker compose ps --quiet push | grep -c .)."
  fi
  # It alerts when instances are missing, and must forget a higher number from --scale.
  if running | grep -qx prometheus; then compose exec -T prometheus sh /etc/prometheus/start.sh --instances "$1" </dev/null; fi
  say "Instances that run now: $(docker compose ps --quiet api | grep -c .). .env has INSTANCES=$1."
}

# Whether the process of the small deployment still runs, although .env no longer has SMALL.
is_growing() { [ "$deployment" != small ] && docker compose ps --no-trunc --format '{{.Command}}' api | grep -q src/small/; }

verb_grow() {
  no_arguments "$@"
  need_running
  [ "$deployment" = small ] || is_growing || { say 'This is not the small deployment, so nothing was changed. "./items scale N" adds instances.' && return; }
  [ "$(docker info --format '{{.NCPU}}')" -ge 2 ] || fail 'A Sentinel deployment needs two CPUs. Nothing was changed.'
  warn_of_load
  warn_of_memory sentinel
  if [ "$deployment" = small ]; then
    target=$home/backups keep=''
    back_up
    report_backup
    say "The backup is $backup."
  fi
  edit_env
  unset_setting SMALL
  unset_setting REDIS_MAXMEMORY
  read_settings
  check_env --env GROW=1
  keep_env
  at_exit '[ "$exit_code" -eq 0 ] || say "items: The deployment has not finished growing. Run \"./items grow\" again." >&2'
  say 'Starting the replicas and the Sentinels.'
  start redis-1 redis-2 redis-3 sentinel-1 sentinel-2 sentinel-3 keeper
  say 'Replacing the process by an instance.'
  sh ops/compose/restart-instances.sh
  say 'Starting the other instances, the push workers, the archiver and the monitoring.'
  start
  compose run --rm -T --no-deps operator sh /ops/redis/settled.sh 2 </dev/null
  say 'The service is now a Sentinel deployment with failover, and has all its data.'
}
