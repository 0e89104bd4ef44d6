# Reads the command line of ./items, and calls the function of its command. $home is the directory of ./items.
# shellcheck shell=sh disable=SC2034,SC2154

OWN_COMMANDS='install status logs key apply scale grow backup restore update doctor'

say() { printf '%s\n' "$*"; }
warn() { printf 'Warning: %s\n' "$*" >&2; }
fail() { printf 'items: %s\n' "$*" >&2; exit 1; }
misuse() { printf 'items: %s See "./items %s--help".\n' "$*" "${verb:+$verb }" >&2; exit 2; }
# help_of COMMAND: its section of help.txt.
help_of() { awk -v name="$1" '/^== / { here = ($2 == name); next } here' "$home/ops/items/help.txt"; }
# value_in LINES NAME: the value of the line NAME=value.
value_in() { printf '%s\n' "$1" | sed -n "s/^$2=//p" | tail -n 1; }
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

# A new instance that starts without spare CPU can silence the running ones.
cpu_shortage() {
  [ -r /proc/loadavg ] || return 0
  awk -v cpus="$(getconf _NPROCESSORS_ONLN)" '$1 > 2 * cpus { printf "The load is %s on %d CPUs", $1, cpus }' /proc/loadavg
}

verb_key() {
  case ${1:-}:${2:--} in
    create:-* | list:* | revoke:[!-]* | setup:*) ;;
    create:*) shift && set -- create --client "$@" ;;
    *) misuse 'Expected "create NAME", "list" or "revoke ID".' ;;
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
  admin_key=$(run_key create --client admin --scopes setup,items:read,items:write,items:delete,items:deliver,subscriptions:manage)
  admin_key=$(say "$admin_key" | head -n 1)
}
show_admin_key() {
  [ -z "$admin_key" ] || printf '\nYour admin API key is shown only this once. The console asks for it, and ./items reads it from ITEMS_API_KEY:\n\n  %s\n\n' "$admin_key"
  admin_key=
}

main() {
  caller=$PWD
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
    --version) sed -n 's/.*"version": *"\([^"]*\)".*/\1/p' "$home/package.json" && exit ;;
  esac
  case " $OWN_COMMANDS " in *" $1 "*) is_own=yes ;; *) is_own= ;; esac
  if [ "$1" = erase ]; then for word; do [ "$word" != --now ] || is_own=yes; done; fi
  if [ -z "$is_own" ] && ! help_of items | sed -n '/^Passed on/,/^$/p' | tr ', ' '\n\n' | grep -qxF -e "$1"; then
    misuse "There is no command \"$1\"."
  fi
  verb=$1
  shift
  if [ -n "$is_own" ] && [ -n "$wants_help" ]; then help_of "$verb" && exit; fi

  trap on_exit EXIT
  trap 'exit 130' INT TERM HUP
  # The installed package has no Compose files.
  [ -f "$home/docker-compose.yml" ] || data=${data:-items-data}
  if [ -n "$data" ]; then parts='backup doctor erase local'; else parts='backup doctor erase compose compose-change compose-backup compose-update compose-doctor'; fi
  # shellcheck source=/dev/null
  for part in $parts; do . "$home/ops/items/$part.sh"; done
  [ -n "$is_own" ] || { pass_on "$@"; exit; }
  open_deployment
  "verb_$verb" "$@"
}
