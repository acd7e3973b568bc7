# These steps run the manual's commands and recipes, together with the software that they name.

# tutorials pastes the commands of each tutorial into a shell, and compares the output with the page.
tutorials() { # [NAME]
  local out=$CI_TEMP/tutorials only=${1:-} without=""
  need curl curl
  need jq jq
  need nginx nginx-light
  need_postgres
  if [ "${only:-compose}" = compose ]; then
    .ci/step tutorial_containers || { [ $? = 75 ] && without=TestTutorials/compose; } || return 1
  fi
  PATH=$CI_TEMP/compose-v1:$PATH
  go test ./internal/testing/manual -v -count=1 -timeout 1h -run "TestTutorials/$only" \
    -skip "$without" -tutorials | tee "$out"
  [ -z "$without" ] || skip "the Compose tutorial did not run: $(cat "$CI_WHY")"
  ! grep -q -- '--- SKIP' "$out" || skip "a port that a tutorial needs is taken"
}

# tutorial_containers prepares the Compose tutorial. Without the plugin, "docker compose" runs docker-compose.
tutorial_containers() {
  need_docker
  need haproxy haproxy
  need_postgres
  stand_ins golang haproxy postgres
  if docker compose version >/dev/null 2>&1; then return; fi
  need docker-compose docker-compose
  mkdir -p "$CI_TEMP/compose-v1"
  printf '#!/bin/sh\nPATH="%s"\n[ "$1" = compose ] || exec docker "$@"\nshift\nexec docker-compose "$@"\n' "$PATH" \
    >"$CI_TEMP/compose-v1/docker"
  chmod +x "$CI_TEMP/compose-v1/docker"
}

# quick_readme types the README's commands that need no Docker into bash and zsh, in a clone of the last commit. They
# use fixed ports, and so get a network of their own.
quick_readme() {
  need curl curl
  need zsh zsh
  need ip iproute2
  unshare --net --map-root-user true || skip "a network namespace can't be made"
  go list -deps -test work >/dev/null
  unshare --net --map-root-user .ci/step readme_without_docker
}

readme_without_docker() {
  ip link set lo up
  go test ./internal/testing/manual -v -count=1 -timeout 30m -run '^TestReadmeStepsWithoutDocker$' -readme
}

# readme types the README's commands for Compose in the same way. The replicas gossip on every address, so the step has
# no route out, and fetches all programs and modules first.
readme() {
  engine
  need curl curl
  need zsh zsh
  need haproxy haproxy
  need_postgres
  need_busybox
  docker compose version >/dev/null 2>&1 || need_conda docker-compose=2
  GOWORK=off go -C cmd mod download
  go list -deps -test ./cmd/node ./bench ./internal/testing/manual github.com/nats-io/nats-server/v2 >/dev/null
  go list -C examples -deps ./services/... >/dev/null
  CI_WHY=$CI_WHY exec .ci/isolated-swarm .ci/step isolated_readme
}

isolated_readme() {
  tutorial_containers
  stand_ins nats
  export PATH=$CI_TEMP/compose-v1:$PATH DOCKER_BUILDKIT=0 # BuildKit needs the default bridge, which this engine lacks.
  go test ./internal/testing/manual -v -count=1 -timeout 1h -run '^TestReadmeStepsWithCompose$' -readme
}

# blacklist runs the commands of docs/server/import-blacklist.md against Redis and PostgreSQL.
blacklist() {
  need redis-server redis-server
  need_postgres
  go test -C e2e ./server -v -count=1 -run '^TestBlacklistPage$' -blacklist
}

# providers runs a node beside Ory Hydra and behind oauth2-proxy.
providers() {
  need gcc gcc
  need_conda oauth2-proxy=7.15
  .ci/software/hydra "$CI_TEMP/bin" || skip "Hydra can't be built"
  (cd examples && go test ./providers -v -run Hydra)
}

# proxies runs every recipe of deploy/recipes in its proxy, and compares the recipes with the Helm chart. The step builds
# Caddy, because the versions of Debian and conda-forge are too old. If Traefik is unavailable, the step tests the other
# proxies, and counts as skipped.
proxies() {
  need nginx nginx-light
  need haproxy haproxy
  need_helm
  command -v traefik >/dev/null || try_conda 'traefik>=3.7.12' # Earlier versions reject aliasHeadersStrategy.
  need_go_tool github.com/caddyserver/caddy/v2/cmd/caddy@v2.11.9
  go test -C e2e ./proxies -v -timed | tee "$CI_TEMP/proxies"
  ! grep -q -- '--- SKIP' "$CI_TEMP/proxies" || skip "not tested: $(grep -o -- '--- SKIP: [^ ]*' "$CI_TEMP/proxies" | tr '\n' ' ')"
}
