# Reads the command line of ./items, and calls the function of its command. $home is the directory of ./items.
# shellcheck shell=sh disable=SC2034,SC2154

say() { printf '%s\n' "$*"; }
warn() { printf 'Warning: %s\n' "$*" >&2; }
fail() { printf 'items: %s\n' "$*" >&2; exit 1; }
misuse() { printf 'items: %s See "./items %s--help".\n' "$*" "${verb:+$verb }" >&2; exit 2; }
# help_in FOLDER COMMAND: its section of help.txt in that folder of ops. Several commands can share one.
help_in() { awk -v name="$2" '/^== / { here = index($0 " ", " " name " "); next } here' "$home/ops/$1/help.txt"; }
help_of() { help_in items "$1"; }
# kind_of COMMAND, program_of COMMAND: see commands.txt.
kind_of() { awk -v name="$1" '!/^#/ && $1 == name { print $2 }' "$home/ops/items/commands.txt"; }
program_of() { awk -v name="$1" '$1 == name { print $3 }' "$home/ops/items/commands.txt"; }
absolute() { case $1 in /*) printf '%s\n' "$1" ;; *) printf '%s\n' "$caller/${1#./}" ;; esac; }
# quoted WORD: as a user would type it.
quoted() { case $1 in *[!A-Za-z0-9_./:=,@+-]*) printf "'%s'" "$(printf %s "$1" | sed "s/'/'\\\\''/g")" ;; *) printf %s "$1" ;; esac; }
# need_number NAME VALUE MAX
need_number() {
  case $2 in '' | 0* | *[!0-9]* | ???????*) ;; *) [ "$2" -gt "$3" ] || return 0 ;; esac
  misuse "$1 must be a whole number from 1 to $3, not \"$2\"."
}
no_arguments() { [ $# -eq 0 ] || misuse "\"$verb\" takes no \"$1\"."; }

# at_exit COMMAND: runs it at the end, before those that were named earlier.
exit_commands=
at_exit() { exit_commands="$1; $exit_commands"; }
on_exit() {
  exit_code=$?
  trap '' INT TERM HUP
  set +e
  eval "$exit_commands"
  exit "$exit_code"
}
set_traps() { trap on_exit EXIT && trap 'exit 130' INT TERM HUP; }

# is_process PID PATTERN: after a restart of the machine, another process can have the number.
is_process() { { cat "/proc/$1/cmdline" || ps -p "$1" -o args=; } 2>/dev/null | grep -aqE "$2"; }

# need_readable PATH…: those that exist.
need_readable() { for path; do [ ! -e "$path" ] || [ -r "$path" ] || refuse_unreadable "$path"; done; }
refuse_unreadable() { fail "You cannot read $1. Run this as its owner, or run: sudo chown -R $(id -u) $(quoted "$1")"; }

SYSTEM_MB=200
system_mb() { say "$SYSTEM_MB"; }
# memory_shortage DEPLOYMENT [REDIS_MAXMEMORY]: a sentence if the machine has less than the deployment grows to.
memory_shortage() {
  case $1 in sentinel) node_count=3 ;; machines) node_count=1 ;; cluster) node_count=$((3 * shards)) ;; *) node_count=0 ;; esac
  [ "$1" != cluster ] || [ -z "$(setting HOST_ADDRESS)" ] || node_count=$shards
  awk -v deployment="$1" -v limit="${2:-128mb}" -v nodes="$node_count" -v bytes="$(memory_bytes)" -v systemMb="$(system_mb)" \
    -v swapKb="$(awk '/^SwapTotal:/ { print $2 }' /proc/meminfo 2>/dev/null)" 'BEGIN {
    has = bytes / 2 ^ 20
    needs = 1024 * (nodes + 1)
    fix = deployment == "sentinel" ? "Add memory. A new installation with --small needs less." : "Add memory."
    if (deployment == "small") {
      limit = tolower(limit)
      # Redis while it rewrites its file, our other processes, and an allowance for Docker and the system.
      needs = 2 * limit * (limit ~ /g/ ? 1024 : limit ~ /m/ ? 1 : limit ~ /k/ ? 1 / 1024 : 1 / 2 ^ 20) + 250 + systemMb
      swap = swapKb / 1024
      fix = "Add memory, or a swap file."
    }
    # The kernel keeps a part of what a machine is sold with.
    if (has > 0 && has + swap < 0.88 * needs)
      printf "This machine has %d MB of memory, and this deployment will need about %d MB as it fills. %s\n", has, needs, fix
  }'
}
warn_of_memory() {
  shortage=$(memory_shortage "$@")
  [ -z "$shortage" ] || warn "$shortage"
}

# A new instance that starts without spare CPU can silence the running ones.
cpu_shortage() {
  [ -r /proc/loadavg ] || return 0
  awk -v cpus="$(getconf _NPROCESSORS_ONLN)" '$1 > 2 * cpus { printf "The load is %s on %d CPUs", $1, cpus }' /proc/loadavg
}

verb_status() {
  case $* in '' | --json) ;; *) no_arguments "$@" ;; esac
  need_status
  [ $# -eq 0 ] || { status_step status "$@"; return; }
  report=$(status_step status) && code=0 || code=$?
  [ -z "$report" ] || say "$report" | as_typed_here
  return "$code"
}

verb_key() {
  case ${1:-}:${2:--} in
    create:-* | rotate:-* | rules:-* | list:* | revoke:[!-]* | setup:*) ;;
    create:* | rotate:* | rules:*) key_verb=$1 && shift && set -- "$key_verb" --client "$@" ;;
    *) misuse 'Expected "create NAME", "rotate NAME", "rules NAME", "list" or "revoke ID".' ;;
  esac
  key_code=0
  { key_errors=$(run_key "$@" 2>&1 >&3) || key_code=$?; } 3>&1
  # After a wrong option comes the help of "npm run key".
  [ "$key_code" -ne 2 ] || misuse "$(say "$key_errors" | sed -n '1s/\.*$/./p')"
  [ -z "$key_errors" ] || say "$key_errors" >&2
  return "$key_code"
}

# make_admin_key: unless there is a file of API keys. Sets $admin_key.
make_admin_key() {
  admin_key=
  [ ! -e "$keys_dir/api-keys.json" ] || return 0
  admin_key=$(run_key create --client admin --scopes setup,items:read,items:write,items:delete,items:deliver,subscriptions:manage,spaces:delete)
  admin_key=$(say "$admin_key" | head -n 1)
}
# need_api_key FILE AUTH: "install" makes the first API key, or says why not.
need_api_key() {
  admin_key=
  if [ -e "$1" ]; then say "No API key was made, because $1 exists. \"key list\" shows its keys, and \"key create NAME\" adds one."
  elif [ "$2" = off ]; then warn 'No API key was made, because AUTH is off. Everybody who reaches the service can read and erase items.'
  else make_admin_key; fi
}
show_admin_key() {
  [ -z "$admin_key" ] || printf '\nYour admin API key is shown only this once. From now on, every client needs an API key. The console asks for this one,\nand ./items reads it from ITEMS_API_KEY:\n\n  %s\n\n' "$admin_key"
  admin_key=
}

# The standalone image sets it. Its functions replace those of local.sh.
further_parts=

main() {
  caller=$PWD
  # shellcheck source=/dev/null
  . "$home/ops/items/common.sh"
  data='' verb='' wants_help='' is_data_next=''
  for word; do
    shift
    if [ -n "$is_data_next" ]; then data=$word is_data_next='' && continue; fi
    case $word in
      --data) is_data_next=yes && continue ;;
      --data=?*) data=${word#--data=} && continue ;;
      --help | -h) wants_help=yes ;;
    esac
    set -- "$@" "$word"
  done
  [ -z "$is_data_next" ] || misuse '--data needs a folder.'
  case ${1:-} in
    '') help_of items && exit 2 ;;
    help) [ $# -gt 1 ] || { help_of items && exit; }; shift && set -- "$@" --help && wants_help=yes ;;
    --help | -h) help_of items && exit ;;
    --version) version_in <"$home/package.json" && exit ;;
  esac
  case $(kind_of "$1") in own) is_own=yes ;; '') misuse "There is no command \"$1\"." ;; *) is_own= ;; esac
  if [ "$1" = erase ]; then for word; do [ "$word" != --now ] || is_own=yes; done; fi
  verb=$1
  shift
  if [ -n "$is_own" ] && [ -n "$wants_help" ]; then help_of "$verb" && exit; fi

  set_traps
  # As "npm run" does: stack/bootstrap.sh puts a Node there if that of the machine is too old.
  [ ! -f "$home/stack/up.mjs" ] || PATH=$home/node_modules/.bin:$PATH
  # The installed package has no Compose files.
  [ -f "$home/docker-compose.yml" ] || data=${data:-items-data}
  # After "git pull", backups and the check of the update must work before the service restarts.
  if [ -n "$data" ] && [ -n "$(find "$home/package-lock.json" -newer "$home/node_modules/.package-lock.json" 2>/dev/null)" ]; then
    sh "$home/stack/bootstrap.sh" --missing
  fi
  if [ -n "$data" ]; then parts='backup doctor erase local'; else parts='backup doctor erase compose compose-change compose-backup compose-update compose-doctor'; fi
  # shellcheck source=/dev/null
  for part in $parts $further_parts; do . "$home/ops/items/$part.sh"; done
  [ -n "$is_own" ] || { pass_on "$@"; exit; }
  open_deployment "$@"
  "verb_$verb" "$@"
}
