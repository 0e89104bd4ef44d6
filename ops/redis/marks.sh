# shellcheck shell=sh disable=SC2154
# The marks of the fence in the directory of a node, for run-node.sh. Each is a user in users.acl, which Redis writes for the
# keeper. src/redis/masters/fence-marks.ts says what they mean.

# saved_marks PATTERN: none if the files that they describe are gone.
saved_marks() {
  [ -e "$dir/appendonlydir/appendonly.aof.manifest" ] && [ -e "$dir/users.acl" ] || return 0
  awk -v pattern="^fence$1" '$2 ~ pattern { print $2 }' "$dir/users.acl"
}

holds_level() { [ -n "${has_fence:-}" ] && [ -n "$(saved_marks /holds/)" ]; }

# The lines for users.acl. What the node offered as master is not among them, so nobody follows it until a keeper has decided.
marks_at_start() {
  {
    saved_marks '/(requires/|holds/|copy/stale)'
    if is_stale || ! has_data; then echo fence/copy/stale; fi
    # Only a node that has its data from an earlier release confirms saves without a level, until all nodes are updated.
    if [ -n "$(saved_marks '$')" ] || ! has_data || [ -e "$dir/start-as-master" ]; then echo fence; fi
  } | sort -u | sed 's/.*/user & off/'
}

# The lines for node.conf. The password is that of src/keeper/fence-session.ts.
login_at_master() {
  level=$(saved_marks /requires/ | sort -t / -k 4,4n | tail -n 1)
  if [ -n "$level" ]; then
    printf '%s\n' 'masteruser follower' "masterauth $password/level/${level#fence/requires/}"
  else
    printf '%s\n' "masteruser $role" "masterauth $password"
  fi
}
