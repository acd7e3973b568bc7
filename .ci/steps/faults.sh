# These steps inject faults into real processes. Most of them need root.

# alerts runs the alert matrix: for each alert a fault, and the fix of its runbook.
alerts() {
  [ "$(id -u)" = 0 ] || skip "only root can break disks and memory"
  need_prometheus
  need strace strace
  go test -C e2e ./alerts -v -timeout 1h -parallel 8 -alerts
}

# faults runs real processes in network namespaces: every fault on each kind of site, one
# kind after the other. The test skips where namespaces can't be made.
faults() {
  local kind
  for kind in open named shared; do faults_with -faults.kinds $kind -faults.for 60s; done
}

faults_with() { # FLAG ...
  need ip iproute2
  need tc iproute2
  need iptables iptables
  need nft nftables
  local out=$CI_TEMP/faults why
  go test -C e2e ./members -v -run '^TestFaults$' -faults long "$@" >"$out" 2>&1 || { cat "$out"; return 1; }
  grep -v '^=== ' "$out"
  if why=$(grep -m1 -o 'no site: .*' "$out"); then skip "$why"; fi
}

# quick_platform runs examples/hello in network namespaces. The scenarios mostly wait, so all run at once.
quick_platform() { platform_with -faults short -parallel 64; }

platform_with() { # FLAG ...
  [ "$(id -u)" = 0 ] || skip "network namespaces need root"
  need ip iproute2
  need nft nftables
  need iptables iptables
  local out=$CI_TEMP/platform why
  go test -C e2e ./replicas -v -run '^TestPlatform' "$@" >"$out" 2>&1 || { cat "$out"; return 1; }
  grep -E -- '--- |platform_(cost_test|seeded_test.*logouts hold)' "$out"
  if why=$(grep -m1 -o 'no site: .*' "$out"); then skip "$why"; fi
}

# quick_database_faults injects each fault once into replicas that keep their logouts in PostgreSQL.
quick_database_faults() { database_faults_with -faults short; }

database_faults_with() { # FLAG ...
  [ "$(id -u)" = 0 ] || skip "network namespaces need root"
  need ip iproute2
  need nft nftables
  need iptables iptables
  local out=$CI_TEMP/database-faults
  go test -C e2e ./database -v -run '^TestDatabaseFaults' "$@" >"$out" 2>&1 || { cat "$out"; return 1; }
  report_database_faults "$out"
}

# quick_outages tests the default settings. It cuts one of three replicas off from PostgreSQL and its peers, and takes
# replicas in memory through a day's events and a few single faults. The scenarios mostly wait, so all run at once.
quick_outages() { outages_with -faults short -parallel 16; }

outages_with() { # FLAG ...
  [ "$(id -u)" = 0 ] || skip "network namespaces need root"
  need ip iproute2
  need nft nftables
  need iptables iptables
  local out=$CI_TEMP/outages why
  go test -C e2e ./outages -v "$@" >"$out" 2>&1 || { cat "$out"; return 1; }
  grep -E -- '^ *--- |measured: ' "$out"
  if why=$(grep -m1 -o 'no site: .*' "$out"); then skip "$why"; fi
}

# quick_shop injects a few random faults into examples/services. No logged-out token may pass a strict check.
quick_shop() { shop_with -faults short; }

shop_with() { # FLAG ...
  [ "$(id -u)" = 0 ] || skip "network namespaces need root"
  need ip iproute2
  need nft nftables
  need iptables iptables
  need haproxy haproxy
  need_postgres
  local out=$CI_TEMP/shop why
  go test -C e2e ./shop -v -count=1 "$@" >"$out" 2>&1 || { cat "$out"; return 1; }
  grep -v '^=== ' "$out"
  if why=$(grep -m1 -o 'no site: .*' "$out"); then skip "$why"; fi
}

# example_database_faults takes examples/replicas through a dump, freezes and failovers, with PostgreSQL and MariaDB.
example_database_faults() {
  local out=$CI_TEMP/example-database-faults
  go test -C examples ./replicas -v -timeout 20m -run '^TestDatabaseFaults$' -faults.long >"$out" 2>&1 ||
    { cat "$out"; return 1; }
  report_database_faults "$out"
}

report_database_faults() { # FILE
  local why
  grep -E -- '--- |confirmed logouts|recovery: ' "$1"
  if why=$(grep -m1 -o 'no site: .*' "$1"); then skip "$why"; fi
}

# drills upgrades a cluster and downgrades it, changes its key and restores it, all under load.
drills() { go test -C e2e ./server -v -timeout 20m -run '^TestDrill' -drills; }
