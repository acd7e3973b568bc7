#!/usr/bin/env bash
# Repeats the main runs in docs/figures, and rewrites the pages that quote them.
#
#   bench/figures.sh build              compiles the programs, and forgets which runs have been saved
#   bench/figures.sh measure [NAME...]  takes the named runs, or all, that have not been saved since the build
#   bench/figures.sh pages              rewrites the README, the performance pages and the plots
#
# "measure" takes about 45 minutes on two cores, and the machine must do nothing else meanwhile. It saves each run
# as soon as that has finished, so an interruption costs only one. It needs Linux, root, redis-server, PostgreSQL,
# MariaDB, iproute2, iptables, nftables, and a clone with the project's history.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
work=$root/bench/out/figures
saved=$root/docs/figures

# Each line names a file in docs/figures, and the command that makes it. The README's runs come first, and then the
# samples of bench/README.md. A p99 needs 2,000 logouts.
no_failures="--kill=false --records 0"
large="--systems database --database large --baseline 9800316c --next 2000"
runs="\
replicas-20.json       replicas --replicas 20 --systems gossip,nats,both,floor,redis --rate 100 --rounds 5 --idle 1s \
                         --next 0 --lossy 0 $no_failures
replicas-next.json     replicas --systems gossip,nats,both,ack1,redis,database --database next --next 200 --idle 2s \
                         --rounds 0 --lossy 0 $no_failures
compare.json           compare --rounds 5 --slice 150ms
propagation.json       propagation --duration 4s --rounds 3
size.json              size
sample-window.txt      propagation --quick
sample-propagation.txt propagation --quick --rivals=false
sample-replicas.txt    replicas --quick --systems gossip,redis
sample-load.txt        load --quick
replicas-lossy.json    replicas --replicas 20 --systems gossip,both,redis --idle 1s --rounds 0 --next 0 $no_failures
replicas-large-54.json  replicas $large --fleet 54
replicas-large-100.json replicas $large --fleet 100
verify.json            verify --quick --active 0
services.json          services
imports.json           imports
durable.json           durable --quick
issuer.json            issuer --quick
growth.json            growth --carriers both --nodes 3,5,10 --rates 0,200 --entries 0 --rounds 5"

build() {
  rm -rf "$work"
  mkdir -p "$work"
  cd "$root"
  go build -buildvcs=auto -o "$work/bench" ./bench # A run records the commit.
  go build -o "$work/rescind" ./cmd/node
  "$work/bench" size >/dev/null # This fills the build cache for the measured run.
}

# take makes one run and saves it. It fails if the run fails, or if the machine was busy.
take() { # FILE COMMAND...
  local file=$1 name=${1%.*}
  shift
  ./bench "$@" --json "$name.json" </dev/null >"$name.log" 2>&1 &&
    ./bench publish "$name.json" "$saved/$file" 2>>"$name.log" &&
    touch "$name.saved"
}

measure() { # [NAME...]
  local file command name began failed=0
  [[ -x $work/bench ]] || { echo "run 'bench/figures.sh build' first" >&2; return 2; }
  for name; do
    grep -q "^$name\." <<<"$runs" || { echo "there is no run $name; this script lists them" >&2; return 2; }
  done

  cd "$work"
  while read -r file command; do
    name=${file%.*}
    [[ $# == 0 || " $* " == *" $name "* ]] || continue
    [[ ! -e $name.saved ]] || continue

    began=$SECONDS
    # shellcheck disable=SC2086 # The command is a list of words.
    if take "$file" $command; then
      echo "$name: saved after $((SECONDS - began)) s"
    else
      echo "$name: NOT saved; $work/$name.log ends with: $(tail -n 1 "$name.log")"
      failed=1
    fi
  done <<<"$runs"
  return $failed
}

# plot draws the figures' runs that have been saved since the build. It keeps the old plots if there are none.
plot() {
  local file plotted=()
  while read -r file _; do
    if [[ $file == *.json && -e $work/${file%.*}.saved ]]; then plotted+=("$work/$file"); fi
  done <<<"$runs"
  ((${#plotted[@]} > 0)) || return 0

  "$work/bench" page --out "$work/all.html" "${plotted[@]}"
  gzip -9 -n <"$work/all.html" >"$saved/all.html.gz"
}

pages() {
  plot
  cd "$root"
  go test ./docs -run PerformancePage -update-reference
}

trap 'exit 130' INT TERM # Otherwise an interrupt would only end the current run.
case ${1:-} in
build | measure | pages) "$@" ;;
*)
  sed -n '2,/^set /s/^# \?//p' "$0" >&2
  exit 2
  ;;
esac
