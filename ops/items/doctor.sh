# "doctor" for every deployment. "examine" of compose-doctor.sh or local.sh prints one line for each finding.
# shellcheck shell=sh disable=SC2034,SC2154

MIN_FREE_KB=1000000
OLD_BACKUP_DAYS=2

verb_doctor() {
  no_arguments "$@"
  say 'Looking at the settings, the service, the endpoints and the backups.'
  findings=$(
    # A check that fails must not hide the others.
    set +e
    # First, because it can be the cause of all others.
    shortage=$(cpu_shortage)
    [ -z "$shortage" ] || say "$shortage, so senders can get no answer in time. Stop other work, or add CPUs."
    # A check can also end its shell.
    { (examine; exit 0) || say 'The checks stopped early, so there can be more problems. Correct what the error above names.'; } | as_typed_here
  )
  # A warning leaves the exit code alone, on which scripts rely.
  say "$findings" | sed -n '/^Warning: /p'
  findings=$(say "$findings" | sed '/^Warning: /d')
  [ -n "$findings" ] || { say 'No problem was found.' && return; }
  say "$findings" | awk '$0 != "" && !seen[$0]++ { print "Problem: " $0; count++ } END { print count (count == 1 ? " problem was" : " problems were") " found. Nothing was changed." }'
  exit 1
}

# run_check WHAT COMMAND…: prints its findings, and one more if it has crashed. With findings, it may exit with code 1 or 3.
run_check() {
  checked=$1
  shift
  check_said=$("$@") && check_code=0 || check_code=$?
  say "$check_said"
  case $check_code:$check_said in
    0:* | [13]:?*) ;;
    *) say "$checked could not be checked: the check failed with exit code $check_code. Correct the errors above, and run \"./items doctor\" again." ;;
  esac
}

# find_readable PATH…: those that every user of this machine can read, through every folder above them.
find_readable() {
  for path; do
    [ -e "$path" ] && [ -n "$(find -L "$path" -prune -perm -004)" ] || continue
    above=$path
    while above=$(dirname "$above") && [ "$above" != / ]; do
      [ -n "$(find -L "$above" -prune -perm -001)" ] || continue 2
    done
    say "Every user of this machine can read $path. Run: chmod go-rwx $(quoted "$path")"
  done
}

# show_instance_findings COMMAND…: the step "check-instance". Sets $stored to its last line, which "check-endpoints" reads.
show_instance_findings() {
  found=$("$@" check-instance) || found=$(printf '%s\n' 'The settings and files could not be checked. Correct what the lines above name.' '{}')
  say "$found" | sed '$d'
  stored=$(say "$found" | tail -n 1)
}

# find_unreadable PATH…: fails if there is one.
find_unreadable() { unreadable=$(need_readable "$@" 2>&1) || { say "${unreadable#items: }" && false; }; }

find_full_disk() {
  df -Pk "$1" 2>/dev/null | awk -v least="$MIN_FREE_KB" 'NR == 2 && $4 < least {
    printf "The disk %s has only %d MB free, and Redis stops when it is full. Free some space, see docs/runbook.md#the-disk-is-full.\n", $6, $4 / 1000 }'
}

# The files of $keys_dir, as settings.tar names them.
key_paths() { (cd "$keys_dir" && find . -type f | sed 's|^\.|keys|'); }

# examine_backup NOTE KEY PATHS: NOTE is the file with the path of the last backup, KEY the encryption key in use, and PATHS
# what its settings.tar must have.
examine_backup() {
  find_unreadable "$1" || return 0
  last=$(grep . "$1" 2>/dev/null) || { say 'No backup has been made with this command. Run "./items backup DIR", and add the line for cron that it prints.' && return; }
  # It may have been moved to another machine, as it should be.
  if [ -n "$(find "$1" -mtime "+$((OLD_BACKUP_DAYS - 1))")" ] && ! is_running; then
    say "The last backup, $last, is over $OLD_BACKUP_DAYS days old. Start the service, and run \"./items backup DIR\"."
  fi
  find_readable "$(dirname "$last")"/items-*
  find_unreadable "$(dirname "$last")" "$last" "$last/settings.tar" "$last/setup.key" && [ -e "$last" ] || return 0
  again="Run \"./items backup $(quoted "$(dirname "$last")")\"."
  find_full_disk "$last"
  saved=$(tar -tf "$last/settings.tar" 2>/dev/null) || { say "$last/settings.tar is missing or damaged. $again" && return; }
  saved=$(say "$saved" | sed 's|^\./||; s|/$||')
  lacking=$(say "$3" | grep -vxF -e "$saved" -e keys/setup.key -e '' | sed 's|^files/||' | tr '\n' ' ')
  [ -z "$lacking" ] || say "The last backup lacks ${lacking% }. $again"
  [ -z "$2" ] || [ ! -e "$last/setup.key" ] || ! say "$2" | grep -qvxF -f "$last/setup.key" ||
    say "The encryption key has changed since the last backup. $again"
}
