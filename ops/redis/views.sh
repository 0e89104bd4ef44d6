# shellcheck shell=sh disable=SC2153,SC2154
# Queries all Sentinels. Source it after ask.sh. Reads SENTINELS and REDIS_MASTER_NAME.

name=${REDIS_MASTER_NAME:-items}
sentinels=$(printf %s "$SENTINELS" | tr ',' ' ')
# shellcheck disable=SC2086 # one word per Sentinel
majority=$(($(printf '%s\n' $sentinels | wc -l) / 2 + 1))

# A line for each Sentinel that responds: its id, the configuration epoch (0 before the first failover), the master that it
# names, and the replicas that it knows, each host:port. Queries all Sentinels at the same time. Writes each line at once,
# so that lines do not mix.
views() {
  for sentinel in $sentinels; do
    {
      view=$(printf 'sentinel %s\n' myid "get-master-addr-by-name $name" "master $name" "replicas $name" |
        ask "$sentinel" |
        awk 'NR == 1 { id = $0; next } NR == 2 { master = $0; next } NR == 3 { master = master ":" $0; next }
          NR % 2 == 0 { key = $0; next }
          key == "name" { nodes++ } key == "config-epoch" { epoch = $0 } key == "ip" { ip = $0 }
          key == "port" && nodes > 1 { replicas = replicas " " ip ":" $0 }
          END { if (epoch != "") print id, epoch, master replicas }')
      printf '%s\n' "$view"
    } &
  done
  wait
}

# The master that a majority of all Sentinels names, or nothing. Reads $views.
named_master() {
  printf '%s\n' "$views" | awk -v majority="$majority" '
    $3 ~ /:[0-9]+$/ { votes[$3]++ }
    END { for (node in votes) if (votes[node] >= majority) print node }'
}

# find_master: sets $views, and $master to the master that a majority names. Tries for up to 5 s, because a healthy Sentinel
# on a busy machine can be silent for a second.
find_master() {
  looks=10
  while views=$(views) && master=$(named_master) && [ -z "$master" ] && [ "$looks" -gt 1 ]; do
    looks=$((looks - 1))
    sleep 0.5
  done
}

# All replicas that any Sentinel knows. Reads $views.
known_replicas() { printf '%s\n' "$views" | awk '{ for (i = 4; i <= NF; i++) print $i }' | sort -u; }

# Whether any Sentinel knows of a failover. Reads $views.
has_failed_over() { printf '%s\n' "$views" | awk '$2 > 0 { found = 1 } END { exit !found }'; }

# is_remembered NODE FILE: whether a majority names this node and has not lost its files, after which Sentinels would only
# repeat INITIAL_MASTER. Such Sentinels know a replica or a failover, or have an id in the FILE of remember_sentinels.
is_remembered() {
  ids=$(if [ -e "$2" ]; then tr '\n' ' ' <"$2"; fi)
  printf '%s\n' "$views" | awk -v majority="$majority" -v node="$1" -v ids="$ids" '
    BEGIN { split(ids, list); for (i in list) met[list[i]] = 1 }
    $3 == node && ($2 > 0 || NF > 3 || $1 in met) { votes++ }
    END { exit !(votes >= majority) }'
}

# remember_sentinels FILE: adds the ids of the Sentinels that responded. A Sentinel that loses its files gets a new id.
remember_sentinels() {
  { if [ -e "$1" ]; then cat "$1"; fi; printf '%s\n' "$views" | cut -d ' ' -f 1; } | sort -u >"$1.new"
  mv "$1.new" "$1"
}
