# shellcheck shell=sh
# Functions for the other scripts: secrets, users, configuration files and queries. Set $role, then source this file.
# SECRETS is the directory that make-secrets.sh created for this role. TLS is a directory with ca.crt, and for servers
# also redis.crt and redis.key. If it is set, all connections use TLS.

: "${SECRETS:?the directory with the password is not set, see make-secrets.sh}"
password=$(tr -d '\r\n' <"$SECRETS/password")
[ -n "$password" ] || { printf '%s/password is empty\n' "$SECRETS" >&2; exit 1; }

# quoted TEXT: quotes a word for a configuration file.
quoted() { printf '"%s"' "$(printf %s "$1" | sed 's/[\\"]/\\&/g')"; }

# is_work_folder PATH: whether backup.sh or restore.sh has made it. Theirs end with a process id; "backup.tar" is a person's.
is_work_folder() { [ -d "$1" ] && printf '%s\n' "${1##*/}" | grep -qxE '(backup|restore)\.[0-9]{1,7}'; }

# listen_on PORT: the configuration lines for this port. Clients need a password, but no certificate.
listen_on() {
  if [ -z "${TLS:-}" ]; then printf 'port %s\n' "$1"; return; fi
  printf '%s\n' 'port 0' "tls-port $1" 'tls-replication yes' 'tls-auth-clients no' 'tls-protocols "TLSv1.2 TLSv1.3"' \
    "tls-ca-cert-file $(quoted "$TLS/ca.crt")" \
    "tls-cert-file $(quoted "$TLS/redis.crt")" "tls-key-file $(quoted "$TLS/redis.key")" \
    'tls-ciphers ECDHE+AESGCM:ECDHE+CHACHA20'
}

# The programs of Redis or Valkey. REDIS_SERVER names the server, if it is not the first one in PATH; its client is beside it.
engine=${REDIS_SERVER:-$(command -v redis-server || command -v valkey-server || echo redis-server)}
engine_cli=${engine%-server}-cli
[ -x "$engine_cli" ] || engine_cli=$(command -v redis-cli || command -v valkey-cli || echo redis-cli)

# users RULES…: the rules of these files with passwords, one user per line, in the format of "aclfile". Users without a
# password are off. Rules for commands that this version does not know are left out, because Redis would not start.
users() {
  case $("$engine" --version) in *' v=7.0.'*) unknown='+client|setinfo +waitaof' ;; *) unknown='' ;; esac
  awk -v prefix="${REDIS_KEY_PREFIX:-}" -v unknown="$unknown" '
    FNR == NR { hash[$1] = $2; if ($1 == "keeper") hash["fencer"] = $2; next }
    /^#/ || NF == 0 { next }
    /^user / { if (line != "") print line; line = "user " $2 (($2 in hash) ? " on " hash[$2] : " off"); next }
    { gsub(/%PREFIX%/, prefix); for (i = 1; i <= NF; i++) if (!index(" " unknown " ", " " $i " ")) line = line " " $i }
    END { print line }' "$SECRETS/users" "$@"
  printf 'user version-%s off\n' "$(sh "$(dirname "$1")/version.sh")"
}

# A paused process accepts connections but never responds, and redis-cli has no timeout for that. macOS has no `timeout`
# command.
ask_seconds=1
if command -v timeout >/dev/null; then in_time() { timeout -s KILL "$ask_seconds" "$@"; }; else
  in_time() { perl -e 'alarm shift; exec @ARGV' "$ask_seconds" "$@"; }
fi

# ask HOST:PORT [COMMAND…]: the reply in raw lines, or nothing. Only without COMMAND, it reads standard input: the commands.
ask() { if [ $# -gt 1 ]; then send "$@" </dev/null; else send "$@"; fi; }
send() {
  address=$1
  shift
  # The password is in the environment, because arguments are visible in ps.
  # shellcheck disable=SC2154,SC2086 # $role is set by the sourcing script; no word, or two without a space
  set -- "$engine_cli" --raw ${TLS:+--tls --cacert "$TLS/ca.crt"} --user "$role" -h "${address%:*}" -p "${address##*:}" "$@"
  answer=$(REDISCLI_AUTH=$password in_time "$@" 2>/dev/null) || return 0
  printf '%s\n' "$answer" | tr -d '\r'
}

# ask_patiently HOST:PORT COMMAND…: the same, with retries for some seconds, because a healthy node on a busy machine
# can be silent for a second.
ask_patiently() {
  asks=5
  while said=$(ask "$@") && [ -z "$said" ] && [ "$asks" -gt 1 ]; do
    asks=$((asks - 1))
    sleep 0.5
  done
  [ -z "$said" ] || printf '%s\n' "$said"
}
