# "docker compose up" starts three replicas of an API that embeds Rescind, with gossip and NATS, behind port 8000.
# docker-compose.cluster.yml defines these services, beside the other demos.
#
# "pull_policy: build" keeps the images as new as the clone, and asks no registry for their names.
services:
  replica:
    extends: {file: docker-compose.cluster.yml, service: replica}
    profiles: !reset []
    pull_policy: build

  replica-nats:
    extends: {file: docker-compose.cluster.yml, service: replica-nats}
    profiles: !reset []

  balancer:
    extends: {file: docker-compose.cluster.yml, service: balancer}
    profiles: !reset []
    depends_on:
      replica: {condition: service_healthy}

  # These two keep their profiles, so only "docker compose run" starts them.
  replica-window:
    extends: {file: docker-compose.cluster.yml, service: replica-window}
    pull_policy: build

  replica-load:
    extends: {file: docker-compose.cluster.yml, service: replica-load}
    pull_policy: build

# A service inherits the names of its secrets, but not their definitions.
secrets:
  replica-admin-token: {file: "${REPLICA_ADMIN_TOKEN_FILE:-./deploy/replicas-demo-token.txt}"}
