# The functions that replicas-test and swarm-test share. Each script sets logs to a directory, and defines the
# function "running SERVICE", which prints the IDs of a service's containers.

say() { printf '%(%T)T  %s\n' -1 "$*"; }
fail() {
  say "FAILED: $*"
  tail -n 30 "$logs"/*
  exit 1
}
await() { # COMMAND...
  local end=$((SECONDS + 60))
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $end ] || fail "waited for: $*"
    sleep 0.2
  done
}
quietly() { "$@" >>"$logs/commands" 2>&1 || fail "$*"; }

# record follows the logs of new containers, because a container's log is removed with it.
record() { # SERVICE
  local id
  for id in $(running "$1"); do
    [ -e "$logs/$1-$id" ] || { docker logs -tf "$id" >"$logs/$1-$id" 2>&1 & }
  done
}
