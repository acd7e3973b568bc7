# Two regions on this machine, each with two nodes and a NATS server:
#
#   docker compose -f deploy/regions/docker-compose.yml up --build
#
#       region a                      wan                    region b
#   a1 ── gossip ── a2                                   b1 ── gossip ── b2
#     └──── nats-a ────◄──── one leaf node connection ────── nats-b ────┘
#
# Nodes of one region reach neither nodes nor the server of the other one: the
# networks are apart. Only the two servers share the network "wan", and over it
# goes one connection, made by nats-b. They answer on http://127.0.0.1:8181 (a1),
# 8182 (a2), 8183 (b1) and 8184 (b2). Log out in one region, look in the other:
#
#   alias dc='docker compose -f deploy/regions/docker-compose.yml'
#   token=$(dc exec a1 /rescind keys token --dir /keys --user ada --device phone)
#   curl -i http://127.0.0.1:8184/v1/check -H "Authorization: Bearer $token"            # 200
#   curl -X DELETE http://127.0.0.1:8181/v1/session -H "Authorization: Bearer $token"
#   curl -i http://127.0.0.1:8184/v1/check -H "Authorization: Bearer $token"            # 401
#
# Cut the regions apart and join them again:
#
#   docker network disconnect regions_wan "$(dc ps -q nats-b)"
#   docker network connect --alias nats-b regions_wan "$(dc ps -q nats-b)"
#
# Delay the link by 80 ms, as root, on a kernel that has netem:
#
#   for s in nats-a nats-b; do
#     pid=$(docker inspect -f '{{.State.Pid}}' "$(dc ps -q $s)")
#     ip=$(docker inspect -f '{{(index .NetworkSettings.Networks "regions_wan").IPAddress}}' "$(dc ps -q $s)")
#     dev=$(nsenter -t "$pid" -n ip -o addr | awk -v ip="$ip/" 'index($4, ip) == 1 {print $2}')
#     nsenter -t "$pid" -n tc qdisc add dev "$dev" root netem delay 80ms
#   done
#
# Between real regions: the same cluster.key in each (the volume "keys" stands
# for that), each node's data.dir on a disk of its own region, and TLS and
# credentials on the leaf node connection, see nats-a.conf. For a third region
# copy nats-b.conf.

x-node: &node
  image: ${NODE_IMAGE:-rescind:local}
  # Service keys builds it. No registry may answer for that name.
  pull_policy: never
  restart: unless-stopped
  # shutdown.delay is 5 s, and handing over takes a little.
  stop_grace_period: 20s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    test: ["CMD", "/rescind", "healthcheck"]
    interval: 2s
    timeout: 4s
    retries: 15

x-settings: &settings
  RESCIND_CLUSTER_KEY_FILE: /keys/cluster.key
  RESCIND_ADMIN_TOKEN_FILE: /keys/admin.token
  RESCIND_TOKENS_ISSUERS: /keys/issuers.yaml
  RESCIND_GOSSIP_BIND: 0.0.0.0:7946
  RESCIND_GOSSIP_REGIONAL: "true"
  # Neither of two equal regions is a majority, so with named members a cut would make both answer 503. This cluster is
  # open instead, and keeps answering. While the regions are apart, each accepts the tokens that the other has ended.
  RESCIND_CHECKS_ON_STALE: serve

x-region-a: &region-a
  <<: *settings
  RESCIND_GOSSIP_JOIN: dns+a1:7946,dns+a2:7946
  RESCIND_NATS_URL: nats://nats-a:4222

x-region-b: &region-b
  <<: *settings
  RESCIND_GOSSIP_JOIN: dns+b1:7946,dns+b2:7946
  RESCIND_NATS_URL: nats://nats-b:4222

x-in-a: &in-a
  <<: *node
  networks: [region-a]
  depends_on:
    keys: {condition: service_completed_successfully}
    nats-a: {condition: service_started}

x-in-b: &in-b
  <<: *node
  networks: [region-b]
  depends_on:
    keys: {condition: service_completed_successfully}
    nats-b: {condition: service_started}

services:
  keys:
    image: ${NODE_IMAGE:-rescind:local}
    build:
      context: ../..
      dockerfile: deploy/Dockerfile
      args: {VERSION: "${VERSION:-}"}
    command: ["keys", "generate", "--dir", "/keys"]
    network_mode: none
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    healthcheck: {disable: true}
    volumes: ["keys:/keys"]

  nats-a:
    image: nats:2.15.4-alpine
    command: ["--config", "/etc/nats/nats.conf"]
    restart: unless-stopped
    networks: [region-a, wan]
    volumes: ["./nats-a.conf:/etc/nats/nats.conf:ro"]

  nats-b:
    image: nats:2.15.4-alpine
    command: ["--config", "/etc/nats/nats.conf"]
    restart: unless-stopped
    networks: [region-b, wan]
    volumes: ["./nats-b.conf:/etc/nats/nats.conf:ro"]

  a1:
    <<: *in-a
    environment: {<<: *region-a, RESCIND_NODE_NAME: a1}
    ports: ["127.0.0.1:${A1_PORT:-8181}:8080"]
    volumes: ["keys:/keys:ro", "data-a1:/data"]

  a2:
    <<: *in-a
    environment: {<<: *region-a, RESCIND_NODE_NAME: a2}
    ports: ["127.0.0.1:${A2_PORT:-8182}:8080"]
    volumes: ["keys:/keys:ro", "data-a2:/data"]

  b1:
    <<: *in-b
    environment: {<<: *region-b, RESCIND_NODE_NAME: b1}
    ports: ["127.0.0.1:${B1_PORT:-8183}:8080"]
    volumes: ["keys:/keys:ro", "data-b1:/data"]

  b2:
    <<: *in-b
    environment: {<<: *region-b, RESCIND_NODE_NAME: b2}
    ports: ["127.0.0.1:${B2_PORT:-8184}:8080"]
    volumes: ["keys:/keys:ro", "data-b2:/data"]

networks:
  region-a:
  region-b:
  wan:

volumes:
  keys:
  data-a1:
  data-a2:
  data-b1:
  data-b2:
