# "erase --now" for every deployment. The command of the client does all other forms of "erase".
# shellcheck shell=sh disable=SC2034,SC2154

verb_erase() {
  verb='erase --now'
  [ "$*" = --now ] || misuse '"erase --now" takes nothing else. Run it after you have erased the items.'
  need_running
  facts=$(instance_step begin-erasure "$deployment")
  # What could not be started is not waited for.
  unstarted=
  if [ "$(value_in "$facts" hasNodes)" = true ]; then
    say 'Asking the Redis nodes to rewrite their files.'
    request_rewrites || unstarted=redis-node
  fi
  if [ "$(value_in "$facts" hasArchive)" = true ]; then
    say 'Sweeping the archive.'
    sweep_archive || unstarted="$unstarted archive standby"
  fi
  # shellcheck disable=SC2086 # one word per kind of location
  instance_step await-erasure "$deployment" "$(value_in "$facts" atMs)" $unstarted
}

# Any node passes the request on to all.
request_rewrites() {
  refusal='no Redis node runs here'
  for node in $(redis_nodes); do
    if refusal=$(at_node "$node" rewrite.sh request 2>&1); then return; fi
  done
  warn "The Redis nodes were not asked: ${refusal#rewrite: }."
  return 1
}
