# These functions install what the steps need. A step whose program cannot be installed is skipped.

# apt_install installs Debian packages without starting their services, now or at the next boot. The tests start their
# own servers, on loopback.
apt_install() ( # ARGUMENT ...
  local policy=/usr/sbin/policy-rc.d unit added=()
  if [ ! -e $policy ]; then
    trap 'rm -f /usr/sbin/policy-rc.d' EXIT
    printf '#!/bin/sh\nexit 101\n' >$policy && chmod +x $policy
  fi
  for unit in /etc/systemd/system/multi-user.target.wants/{postgresql,mariadb,pgbouncer,pgpool2}.service \
    /etc/systemd/system/multi-user.target.wants/{docker,containerd}.service \
    /etc/systemd/system/sockets.target.wants/docker.socket; do
    [ -L "$unit" ] || added+=("$unit")
  done
  apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y "$@" || exit
  rm -f "${added[@]}"
)

# need TOOL PACKAGE installs a Debian package if the tool is missing.
need() { command -v "$1" >/dev/null || install "$2"; }

install() { # PACKAGE
  [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null || skip "$1 is missing and can't be installed here"
  echo "installing $1"
  apt_install "$1" >"$CI_TEMP/apt" 2>&1 ||
    { tail -5 "$CI_TEMP/apt"; skip "$1 is missing and its installation failed"; }
}

need_go_tool() { # PACKAGE@VERSION
  GOBIN="$CI_TEMP/bin" go install "$1" || skip "$1 can't be installed"
}

# need_newest_go puts the latest release of Go on the PATH. It stays in the module cache for the next run.
need_newest_go() {
  local version root
  version=$(go list -C "$CI_TEMP" -m -f '{{.Version}}' go@latest) || skip "the latest release of Go is unknown"
  root=$(GOTOOLCHAIN=go$version go env GOROOT) || skip "Go $version can't be downloaded"
  export PATH=$root/bin:$PATH GOTOOLCHAIN=local
  unset GOROOT
  go version
}

# need_conda puts packages of conda-forge on the PATH. They stay in the user's cache for the next run.
need_conda() { # PACKAGE ...
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/rescind/programs/${1//[>=]/-}
  if [ ! -e "$prefix/installed" ]; then
    command -v micromamba >/dev/null || skip "micromamba is missing, so $1 can't be installed"
    rm -rf "$prefix"
    micromamba create -q -y -p "$prefix" --override-channels -c conda-forge "$@" || skip "the installation of $1 failed"
    touch "$prefix/installed"
  fi
  PATH=$prefix/bin:$PATH
}

# try_conda is like need_conda, but lets the step go on without the packages. The subshell installs them, and the second
# call sets the PATH.
try_conda() { # PACKAGE ...
  if (CI_WHY=/dev/null need_conda "$@"); then need_conda "$@"; fi
}

# has_node refuses an older Node.js, such as Debian's, which the step tools installs along with node-ws and node-jose.
has_node() { [[ $(node --version 2>/dev/null) == v26.* ]]; }

need_node() { has_node || need_conda nodejs=26; }

# need_helm takes Helm 3, so that both major versions read the chart. need_kubernetes takes Helm 4.
need_helm() { command -v helm >/dev/null || need_conda kubernetes-helm=3; }

# tools installs the Debian packages that the tests look for. A test whose program is missing is skipped. The steps
# proxies and chart of .ci/nightly add Caddy, Traefik and Helm, and run their tests.
tools() {
  [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null || skip "Debian packages can't be installed here"
  apt_install --no-install-recommends postgresql mariadb-server galera-4 pgbouncer pgpool2 \
    gcc libc6-dev curl binutils redis-server iproute2 iptables nftables busybox-static nginx-light haproxy \
    chromium-headless-shell lua5.1 php-cli nodejs node-ws node-jose python3-websockets python3-cryptography \
    python3-authlib python3-jwt python3-jwcrypto python3-requests jq pyflakes3 mypy zsh \
    python3-python-flask-jwt-extended \
    $(docker compose version >/dev/null 2>&1 || echo docker-compose) >"$CI_TEMP/apt" 2>&1 ||
    { tail -5 "$CI_TEMP/apt"; skip "the installation of Debian packages failed"; }
}

need_staticcheck() { [ -x "$CI_TEMP/bin/staticcheck" ] || need_go_tool honnef.co/go/tools/cmd/staticcheck@v0.8.2; }

# checkers fetches what the steps vet, static and api need. .ci/run gives those steps a priority at which a download
# could time out.
checkers() {
  need_staticcheck
  in_each_module go list -deps -test ./... >/dev/null || skip "the modules' dependencies can't be downloaded"
}

# need_prometheus takes prometheus and promtool out of their Debian package, which would start a
# server if it were installed.
need_prometheus() {
  PATH="$PATH:$CI_TEMP/prometheus/usr/bin"
  if command -v prometheus >/dev/null && command -v promtool >/dev/null; then return; fi
  (cd "$CI_TEMP" && { apt-get download prometheus || { apt-get update && apt-get download prometheus; }; } &&
    dpkg-deb -x prometheus_*.deb prometheus) >"$CI_TEMP/apt" 2>&1 ||
    { tail -5 "$CI_TEMP/apt"; skip "Prometheus is missing and can't be downloaded"; }
}

need_docker() {
  command -v docker >/dev/null || skip "there is no Docker here"
  docker info >/dev/null 2>&1 || skip "no Docker engine is running"
}

# need_busybox installs a static busybox, because the images have no C library.
need_busybox() {
  if ! command -v busybox >/dev/null || ldd "$(command -v busybox)" >/dev/null 2>&1; then install busybox-static; fi
}

need_postgres() { compgen -G '/usr/lib/postgresql/*/bin/pg_ctl' >/dev/null || install postgresql; }

# engine installs what .ci/isolated-swarm needs. It starts no engine, and replaces no other package of Docker.
engine() {
  local lacking=()
  [ "$(id -u)" = 0 ] || skip "only root can start an isolated Docker engine"
  command -v dockerd >/dev/null || lacking+=(docker.io)
  command -v dnsmasq >/dev/null || lacking+=(dnsmasq-base)
  command -v ip >/dev/null || lacking+=(iproute2)
  [ ${#lacking[@]} = 0 ] || apt_install --no-install-recommends --no-remove "${lacking[@]}" >"$CI_TEMP/apt" 2>&1 ||
    { tail -5 "$CI_TEMP/apt"; skip "${lacking[*]} can't be installed here"; }
}

need_kubernetes() {
  local tool
  [ "$(id -u)" = 0 ] || skip "a Kubernetes node needs root"
  [ -f /sys/fs/cgroup/memory/tasks ] || skip "the Kubernetes node of the tests needs cgroup v1"

  for tool in containerd runc iptables openssl jq; do need $tool $tool; done
  need ip iproute2
  need /usr/lib/cni/bridge containernetworking-plugins
  need_busybox

  need_conda 'coredns>=1.8.4'
  need_conda kubernetes-{server,node,client}=1.34 kubernetes-helm=4 etcd
}
