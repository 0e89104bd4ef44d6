#!/bin/sh
# Rejects unknown settings and profiles in .env, because Compose ignores misspelled ones. The service "secrets" runs it.
#
#   sh check-settings.sh DIR [KEYS]      the directory of docker-compose.yml, and the folder of API keys
#
# SHARDS is the number of masters in the compose files, or "managed" or "small". SMALL and PROFILES are from .env.
# SMALL_MARK is the file that marks the data of the small deployment, see ops/redis/start-small.sh. GROW lets it grow.
# TLS is from tls/compose.env, and TLS_IN_ENV is that of .env. TLS_MARK is a file on a volume that exists while TLS is on.
# SHARDS_FILE has the number of masters with the items. SHARDS_BEFORE is
# the old number while items move.
# From ops/compose/hosts-*.yml: HOSTS, the addresses of the three machines, and HOST_ADDRESS and ARCHIVE_VOLUME
# as Compose read them. ARCHIVE, ARCHIVE_URL, SITE, HOLD_URL and STANDBY_OF come from docker-compose.yml.
set -eu
cd "$1"
refuse() { printf 'check-settings: %s\n' "$*" >&2; exit 1; }

case ${SMALL:-}:${SHARDS:-} in
  :* | 1:small) ;;
  1:*) refuse 'SMALL in .env has no effect, because COMPOSE_FILE lacks docker-compose.override.yml' ;;
  *) refuse "SMALL in .env is $SMALL: set it to 1, or remove the line" ;;
esac

case ${TLS_IN_ENV:-}:${TLS:-} in
  :) [ ! -e "${TLS_MARK:-}" ] ||
    refuse 'this deployment had TLS, but tls/compose.env is missing: restore the folder tls/ and the TLS_DIR of .env, or make new certificates with "sh ops/tls/make-certificates.sh tls". To go on without encryption, set TLS=off in .env' ;;
  :* | off:) ;;
  off:*) refuse '.env has TLS=off, and tls/compose.env turns TLS on: remove that line, or the file (docs/operations.md#turn-tls-off)' ;;
  *) refuse "TLS in .env is $TLS_IN_ENV, and can only be \"off\": remove the line. Certificates turn TLS on (docs/operations.md#turn-tls-on)" ;;
esac

case ${ARCHIVE:-}:${ARCHIVE_URL:-} in
  *:none) refuse 'ARCHIVE_URL in .env names a location: remove it, and set ARCHIVE=none' ;;
  none:?*) refuse '.env has both ARCHIVE=none and ARCHIVE_URL: remove one of them' ;;
  :?*) ;;
  # A volume of one machine is no default where instances on other machines must read the archive.
  :) [ -z "${HOSTS:-}" ] && [ "${SHARDS:-}" != managed ] ||
    refuse 'choose the location of the archive: set ARCHIVE_URL in .env (docs/backup.md#the-archive). Or set ARCHIVE=none: all contents then stay in Redis until it is full, and a lost Redis costs everything since its last backup' ;;
  none:) [ -n "${HOSTS:-}" ] || [ "${SHARDS:-}" = managed ] ||
    refuse 'ARCHIVE=none is for three machines and a managed Redis. This deployment always has an archive: remove the line from .env' ;;
  *) refuse "ARCHIVE in .env is $ARCHIVE, and can only be \"none\". A location goes into ARCHIVE_URL" ;;
esac

# Another number starts an empty set beside the one with the items.
if [ -n "${SHARDS_FILE:-}" ]; then
  [ -s "$SHARDS_FILE" ] || printf '%s\n' "$SHARDS" >"$SHARDS_FILE"
  stored=$(cat "$SHARDS_FILE")
  # The small deployment can become a Sentinel deployment, and return until its Redis has started as a node of that set.
  case $stored:$SHARDS in
    small:small) ;;
    small:1)
      [ -n "${GROW:-}" ] ||
        refuse 'SMALL=1 is missing in .env: write it there again. To grow to the Sentinel deployment, run "./items grow" (docs/scaling.md#from-the-small-deployment)'
      echo 'check-settings: the small deployment becomes a Sentinel deployment, with all its data'
      stored=1 && echo 1 >"$SHARDS_FILE"
      ;;
    small:*) refuse 'the items of this project are in the small deployment: set SMALL=1 in .env, or grow to the Sentinel deployment first (docs/scaling.md#from-the-small-deployment)' ;;
    *:small)
      grep -qsx small "${SMALL_MARK:-}" ||
        refuse 'SMALL is set in .env, but the items of this project are not in the small deployment: remove it, or use another COMPOSE_PROJECT_NAME (docs/install.md)'
      stored=small && echo small >"$SHARDS_FILE"
      ;;
  esac
  [ "$stored" != managed ] || [ "$SHARDS" = managed ] ||
    refuse 'REDIS_URL is missing in .env, but the items of this project are in a managed Redis'
  [ "$stored" = managed ] || [ "$SHARDS" != managed ] ||
    refuse 'REDIS_URL is set in .env or in the shell, but the items of this project are in its own Redis: unset it, or use another COMPOSE_PROJECT_NAME (docs/redis.md)'
  advice="set SHARDS=$stored"
  [ -n "${HOSTS:-}" ] || [ "$stored" != 1 ] || advice="$advice, or SHARDS_BEFORE=1 until they have moved (docs/redis.md#several-redis-masters)"
  [ "$stored" = "$SHARDS" ] || [ "$stored" = "${SHARDS_BEFORE:-}" ] ||
    refuse "SHARDS in .env is $SHARDS, but the items of this project are in $stored: $advice"
fi

if [ -n "${HOSTS:-}" ]; then
  [ "$(printf %s "$HOSTS" | tr ' ' '\n' | sort -u | grep -c .)" -eq 3 ] ||
    refuse "HOST_1, HOST_2 and HOST_3 in .env must be three addresses; they are $HOSTS"
  case " $HOSTS " in
    *" $HOST_ADDRESS "*) ;;
    *) refuse "HOST_ADDRESS in .env is $HOST_ADDRESS; it must be one of $HOSTS" ;;
  esac
  case ",$PROFILES," in
    *,replica,*) refuse 'COMPOSE_PROFILES in .env: "replica" is for one machine only' ;;
    *",$HOST_ADDRESS,"*) ;;
    *) refuse "COMPOSE_PROFILES=\$HOST_ADDRESS is missing in .env, or above HOST_ADDRESS" ;;
  esac
  # A volume of one machine would be lost with it, and the others could not read it.
  case "${ARCHIVE_URL:-} ${ARCHIVE_VOLUME:-}" in
    ' ' | s3://* | http://* | https://* | '/archive /'*) ;;
    *) refuse 'the archive of three machines needs a bucket in ARCHIVE_URL, or ARCHIVE_URL=/archive and a folder that they share in ARCHIVE_VOLUME (docs/backup.md#a-shared-volume)' ;;
  esac
  case ${HOLD_URL:-} in
    '' | /holding | s3://* | http://* | https://*) ;;
    *) refuse 'HOLD_URL in .env must name a bucket. Without it, each machine holds webhooks on its own disk, or in the folder HOLD_VOLUME (docs/webhooks.md#during-an-outage)' ;;
  esac
  [ -n "${TLS:-}" ] ||
    refuse 'Redis needs TLS between machines: run "sh ops/tls/make-certificates.sh tls" on one of them, and copy tls/ to the others'
fi
# No other site could reach a volume.
if [ -n "${SITE:-}" ]; then
  for place in "${HOLD_URL:-}" "${STANDBY_OF:-s3://}"; do
    case $place in
      s3://* | http://* | https://*) ;;
      *) refuse 'SITE needs a bucket in HOLD_URL, and a standby also one in STANDBY_OF (docs/second-site.md)' ;;
    esac
  done
fi
[ ! -e api-keys.json ] || [ -e "${2:-keys}/api-keys.json" ] ||
  refuse 'api-keys.json beside docker-compose.yml is not read, so no API key would be required: move it into keys/ (KEYS_DIR), or delete it'
[ -f .env ] || exit 0
files=$(find . -maxdepth 1 -name '*compose*.y*ml')
if [ -n "${HOSTS:-}" ]; then kind=hosts; else kind=shards; fi
case ${SHARDS:-} in managed | small) SHARDS=1-$SHARDS ;; esac
files="$files ops/compose/$kind-${SHARDS:-1}.yml"

# Prints "NAME VALUE" for each setting, as Compose reads .env: "NAME=value", "NAME: value" or a name alone, also after
# "export". A value in quotes can have several lines, and the next setting can follow its last quote.
env_settings() {
  # Without a byte order mark, the line ends of Windows, and the spaces that come with text from a web page.
  LC_ALL=C sed -e "1s/^$(printf '\357\273\277')//" -e "s/$(printf '\302[\205\240]')/ /g" .env | tr -d '\r' | tr '\t\v\f' '   ' |
    LC_ALL=C awk '{
      rest = $0
      while (quote != "" || rest !~ /^ *(#|$)/) {
        if (quote == "") {
          sub(/^ *(export +)?/, "", rest)
          name = rest
          sub(/ *([=:].*)?$/, "", name)
          sub(/^[^=:]*[=:]? */, "", rest)
          value = ""
          if (rest !~ /^["\047]/) { sub(/ #.*/, "", rest); print name, rest; break }
          quote = substr(rest, 1, 1)
          rest = substr(rest, 2)
        }
        if (!match(rest, "^([^\\\\" quote "]|\\\\.)*" quote)) { value = value rest " "; break }
        print name, value substr(rest, 1, RLENGTH - 1)
        rest = substr(rest, RLENGTH + 1)
        quote = ""
      }
    }'
}

is_read() {
  # shellcheck disable=SC2086 # one word per file, here and below
  case $1 in
    # Compose accepts such names in .env, but no compose file can use them.
    *[!A-Za-z0-9_]*) false ;;
    COMPOSE_* | DOCKER_*) ;;
    *) cat $files | grep -qE "\\\$(\{${1}[^A-Za-z0-9_]|$1([^A-Za-z0-9_]|\$))" ;;
  esac
}
unread=$(env_settings | while read -r name _; do is_read "$name" || printf '%s ' "$name"; done)
[ -z "$unread" ] || refuse ".env sets what no compose file reads: $unread(.env.example lists the settings)"

# As "profiles: [one, two]", or one in each line.
# shellcheck disable=SC2086
known=$(cat $files |
  sed -nE 's/^[[:space:]]*(profiles:[[:space:]]*\[(.*)\]|-[[:space:]]+([^[:space:]]+)).*/\2\3/p' | tr -d "'\" \r" | tr ',' '\n')
wanted=$(env_settings | sed -n 's/^COMPOSE_PROFILES //p' | tail -n 1 | tr ',' ' ')
set -f
for profile in $wanted; do
  # The previous release needs "push", also after a rollback.
  case $profile in '*' | push | "\$HOST_ADDRESS" | "\${HOST_ADDRESS}") continue ;; esac
  printf '%s\n' "$known" | grep -qxF -e "$profile" ||
    refuse "COMPOSE_PROFILES in .env names \"$profile\", which no compose file has (.env.example lists them)"
done
