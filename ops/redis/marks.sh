# shellcheck shell=sh disable=SC2154
# The marks of the fence in the directory of a node, for run-node.sh. Each is a user in users.acl, which Redis writes for the
# keeper. src/redis/masters/fence-marks.ts says what they mean.

# saved_marks PATTERN: none if the files that they describe are gone.
saved_marks() {
  [ -e "$dir/appendonlydir/appendonly.aof.manifest" ] && [ -e "$dir/users.acl" ] || return 0
  awk -v pattern="^fence$1" '$2 ~ pattern { print $2 }' "$dir/users.acl"
}

holds_level() { [ -n "${has_fence:-}" ] && [ -n "$(saved_marks /holds/)" ]; }

# Whether it is new, or has lost its disk. If other nodes know it, the start script sets $was_member.
is_blank() { [ -n "${has_fence:-}" ] && [ -z "$(saved_marks /requires/)" ] && ! has_data; }

# may_have_level HOST:PORT: false only if that node answers, and requires none. Then perhaps no keeper can give one yet.
may_have_level() { case $(ask "$1" acl users) in '' | *fence/requires/*) ;; *) return 1 ;; esac; }

# The lines for users.acl. What the node offered as master is not among them, so nobody follows it until a keeper has decided.
marks_at_start() {
  {
    saved_marks '/(requires/|holds/|copy/stale)'
    if is_stale || ! has_data; then echo fence/copy/stale; fi
    # Its lost marks may have been all that kept a former master from confirming saves. Nobody offers this level.
    if [ -n "${was_member:-}" ]; then echo fence/requires/lost/0; fi
    # Only a node that has its data from an earlier release confirms saves without a level, until all nodes are updated.
    if [ -n "$(saved_marks '$')" ] || ! has_data || [ -e "$dir/start-as-master" ]; then echo fence; fi
  } | sort -u | sed 's/.*/user & off/'
}

# The lines for node.conf, once users.acl is written. The password is that of src/keeper/fence-session.ts.
login_at_master() {
  level=$(awk '$2 ~ "^fence/requires/" { print $2 }' "$dir/users.acl" | sort -t / -k 4,4n | tail -n 1)
  if [ -n "$level" ]; then
    printf '%s\n' 'masteruser follower' "masterauth $password/level/${level#fence/requires/}"
  else
    printf '%s\n' "masteruser $role" "masterauth $password"
  fi
}
