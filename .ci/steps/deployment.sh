# These steps check the images, the files in deploy, and the files of a release.

# release makes and checks all files of a release. They are kept if RELEASE_DIR names a folder.
release() {
  local tool
  git rev-parse HEAD >/dev/null 2>&1 || skip "a release is made from a Git checkout"
  need readelf binutils
  for tool in jq zip unzip go-md2man buildah skopeo; do need $tool $tool; done
  need_helm
  command -v cyclonedx-gomod >/dev/null || need_go_tool github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0
  .ci/packaging/release "${RELEASE_DIR:-$CI_TEMP/release}"
}

# observe adds the unit tests of the alert rules to quick_observe. They take two minutes.
observe() {
  quick_observe
  (cd deploy/observe && promtool test rules rules_test.yml)
}

# quick_observe checks the syntax of the alert rules, and the systemd unit if systemd is installed. The step examples
# checks that every metric exists which the rules and the dashboard name.
quick_observe() {
  need_prometheus
  (cd deploy/observe && promtool check config prometheus.yml)
  if command -v systemd-analyze >/dev/null; then
    mkdir -p "$CI_TEMP/unit"
    sed "s#/usr/local/bin/rescind#$(command -v true)#" deploy/systemd/rescind.service >"$CI_TEMP/unit/rescind.service"
    systemd-analyze verify "$CI_TEMP/unit/rescind.service"
    systemd-analyze security --offline=true --threshold=15 --no-pager "$CI_TEMP/unit/rescind.service" | tail -1
  else
    echo "no systemd here: the unit was not looked at"
  fi
}

# schemas validates the chart and deploy/kubernetes against the schemas of several versions of Kubernetes.
# They come from GitHub, unless KUBE_SCHEMAS names other locations as kubeconform takes them, separated
# by commas.
schemas() {
  local catalog=https://raw.githubusercontent.com/datreeio/CRDs-catalog/main
  if [ -z "${KUBE_SCHEMAS:-}" ]; then
    curl -fsSI -m 20 "$catalog/README.md" >/dev/null || skip "the schemas can't be reached, and KUBE_SCHEMAS is not set"
    KUBE_SCHEMAS="default,$catalog/{{.Group}}/{{.ResourceKind}}_{{.ResourceAPIVersion}}.json"
  fi
  need_helm
  command -v kubeconform >/dev/null || need_go_tool github.com/yannh/kubeconform/cmd/kubeconform@v0.8.0
  go test -C e2e ./helm -v -run '^Test(ChartFits|ReplicasFit)TheSchemas$' -schemas "$KUBE_SCHEMAS"
}

# systemd runs the unit under a real systemd, in a container.
systemd() {
  need_docker
  need systemctl systemd
  need busybox busybox-static
  go build -o "$CI_TEMP/rescind" ./cmd/node
  .ci/deployment/systemd-test "$CI_TEMP/rescind"
}

# profiles runs the profiles fleet, api and observe by Compose v1 and v2.
profiles() {
  need_docker
  need_prometheus
  need docker-compose docker-compose
  need busybox busybox-static
  need curl curl
  need jq jq
  go build -o "$CI_TEMP/bin/rescind" ./cmd/node
  go build -o "$CI_TEMP/bin/api" examples/api/main.go
  go build -o "$CI_TEMP/bin/nats-server" github.com/nats-io/nats-server/v2
  .ci/deployment/profiles-test docker-compose
  if docker compose version >/dev/null 2>&1; then exec .ci/deployment/profiles-test docker compose; fi
  need_conda docker-compose=2
  .ci/deployment/profiles-test docker-compose
}

# chart renders the Helm chart, and lets the real program check the settings that it renders.
chart() {
  need_helm
  go test -C e2e ./helm -v
}

# stand_ins pulls or imitates the images that the Dockerfile and the compose file name.
stand_ins() { # [NAME ...]
  need_busybox
  [ -n "${ISOLATED_SWARM:-}" ] || touch "$CI_TEMP/uses-stand-ins" # An isolated engine disappears with its images.
  .ci/images "$@"
}

image() {
  local name=${NODE_IMAGE:-rescind:local} stamp=${VERSION:-v0.0.0-ci} user
  need_docker
  stand_ins
  # The build stages get names too, so that they can be removed. Only the image rescind:local outlives the run.
  printf '%s\n' "$name-build" "$name-build-bench" "$name-build-api" ${NODE_IMAGE:-} >>"$CI_TEMP/images"
  docker build -f deploy/Dockerfile --build-arg "VERSION=$stamp" --target build -t "$name-build" .
  docker build -f deploy/Dockerfile --build-arg "VERSION=$stamp" --target bench-build -t "$name-build-bench" .
  docker build -f deploy/Dockerfile --build-arg "VERSION=$stamp" --target api-build -t "$name-build-api" .
  docker build -f deploy/Dockerfile --build-arg "VERSION=$stamp" -t "$name" .
  [ "$(docker run --rm --network none "$name" version)" = "$stamp" ] || { echo "the image does not tell the version it was built with"; return 1; }
  user=$(docker image inspect -f '{{.Config.User}}' "$name")
  [ "${user%%:*}" -gt 0 ] || { echo "the image runs as root"; return 1; }
  docker image inspect -f '{{.Size}} bytes, user {{.Config.User}}, {{len .RootFS.Layers}} layers' "$name"
}

containers() { # [--quick]
  need_docker
  docker compose version >/dev/null 2>&1 || need docker-compose docker-compose
  need curl curl
  stand_ins
  [ -z "${NODE_IMAGE:-}" ] || echo "$NODE_IMAGE" >>"$CI_TEMP/images"
  exec .ci/deployment/compose-test "$@"
}
quick_containers() { containers --quick; }

# isolated_containers runs the steps image and quick_containers on an engine of their own. That engine has no route
# out, so all programs and modules are fetched first.
isolated_containers() {
  engine
  docker compose version >/dev/null 2>&1 || need docker-compose docker-compose
  need curl curl
  need_busybox
  GOWORK=off go -C cmd mod download
  go list -deps ./cmd/node ./bench github.com/nats-io/nats-server/v2 >/dev/null
  go list -C examples -deps ./services/... >/dev/null
  CI_WHY=$CI_WHY exec .ci/isolated-swarm sh -c '.ci/step image && .ci/step quick_containers'
}

# replicas scales, kills and replaces the replicas of the Compose profiles, in memory and with PostgreSQL. It also
# restarts the README's program with a database.
replicas() { # [PART ...]
  need_docker
  docker compose version >/dev/null 2>&1 || need docker-compose docker-compose
  need curl curl
  need haproxy haproxy
  need jq jq
  need_postgres
  go test -C examples ./replicas -v -run '^TestREADME' -readme
  stand_ins golang nats haproxy postgres
  exec .ci/deployment/replicas-test "$@"
}

# swarm updates, rolls back and scales replicas in Docker Swarm, in memory and with PostgreSQL. It starts an isolated
# engine, and leaves the machine's engine alone.
swarm() { # [PART ...]
  [ "$(id -u)" = 0 ] || skip "network namespaces need root"
  command -v dockerd >/dev/null || skip "there is no Docker engine here"
  need ip iproute2
  need curl curl
  need dnsmasq dnsmasq-base
  need_busybox
  need_postgres
  CGO_ENABLED=0 go build -tags rescind_nodisk -ldflags '-s -w' -o "$CI_TEMP/replica" examples/replicas/*.go
  CI_WHY=$CI_WHY exec .ci/deployment/swarm-test "$CI_TEMP/replica" "$@"
}

# in_kubernetes runs a command beside a new Kubernetes cluster of one node; see .ci/kubernetes/one-node.
in_kubernetes() { # COMMAND ...
  need_kubernetes
  local code=0
  .ci/kubernetes/one-node "$@" || code=$?
  [ $code != 125 ] || skip "Kubernetes does not start here"
  return $code
}

# kubernetes runs the manifests and the chart under traffic, and upgrades the last release's chart.
kubernetes() { # [FLAG ...]
  local release previous=$CI_TEMP/previous-chart
  need_kubernetes
  need_postgres
  need mariadbd mariadb-server
  need nsenter util-linux
  release=$(last_release)
  has_release "$release" || skip "this clone lacks release $release"
  unpack_release "$release" "$previous"

  # The node can download no modules, and a compiler would starve its pods.
  go list -C "$previous" -export ./cmd/node >/dev/null
  go list -C "$previous/examples" -export -tags rescind_nodisk ./services/... >/dev/null
  go list -C examples -export -tags rescind_nodisk ./services/... >/dev/null
  go list -C e2e -export -test ./kubernetes >/dev/null
  go list -export ./cmd/node ./guard/auto >/dev/null
  in_kubernetes sh -c 'go test -C e2e ./kubernetes -kubeconfig "$KUBECONFIG" "$@"' sh \
    -v -count=1 -timeout 1h -parallel 3 -previous "$previous" "$@"
}
