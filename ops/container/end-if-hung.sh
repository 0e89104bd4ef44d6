#!/bin/bash
# Kills a Node process of the service if it hangs, so that Docker or the stack starts it again. Linux only.
#
#   bash end-if-hung.sh PID HOST PORT [SECONDS]
#
# It sends one request, and watches the main thread until the response comes. A timeout would also kill on a slow machine, so
# only the process's own time counts: it hangs after SECONDS asleep or stopped, or after SECONDS in which it has computed for
# a quarter of them. Waiting for a CPU or a disk is neither. A process that does not listen yet is starting, and is left alone.
# Bash, because the health check starts it at each failure, when the machine may have no CPU or memory left for another Node.
pid=$1 host=$2 port=$3 limit=${4:-40}
thread=/proc/$pid/task/$pid

# One watcher for each process.
{ exec 4<"/proc/$pid" && flock --nonblock 4 && exec 3<>"/dev/tcp/$host/$port"; } 2>/dev/null || exit 0
printf 'GET /livez HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n' >&3 || exit 0

# Sets state, parent, ticks (its CPU time in 1/100 s) and reads (its read calls, if the kernel counts them).
look() {
  read -r line <"$thread/stat" || exit 0
  read -ra fields <<<"${line##*) }"
  state=${fields[0]} parent=${fields[1]} ticks=$((fields[11] + fields[12]))
  while read -r name value; do [ "$name" != syscr: ] || reads=$value; done <"$thread/io"
} 2>/dev/null

look
seconds=0 asleep=0 used=0
until ((asleep >= limit || (seconds >= limit && used >= 25 * limit))); do
  # Above 128, the time was over. Anything else is a response or a closed connection.
  read -rt 1 -n 1 <&3
  (($? > 128)) || exit 0
  ticks_before=$ticks reads_before=$reads
  look
  ((seconds += 1, used += ticks - ticks_before))
  if [[ $state == [STt] ]] && ((ticks == ticks_before)); then ((asleep += 1)); fi
  # Its event loop turns, and only has other requests to read first.
  [ "$reads" = "$reads_before" ] || seconds=0 asleep=0 used=0
done

# First, because a container ends with its process. A full pipe of the log can be why it hangs.
timeout 5 echo "{\"level\":\"fatal\",\"time\":\"$(date -u +%FT%T.000Z)\",\"msg\":\"the process hangs, and is killed: no response for $seconds s\"}"
# Without an init, it is PID 1, which ignores SIGKILL from inside its container. The kernel ends it for exceeding this limit.
if ((pid == 1)); then prlimit --pid 1 --cpu=0; else kill -KILL "$pid"; fi
# Either of them may be stopped, and must run for the container to end.
if ((pid == 1 || parent == 1)); then kill -CONT 1; fi
