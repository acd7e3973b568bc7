# "docker compose up" starts three replicas of an API that embeds Rescind, with gossip and NATS, behind port 8000.
# docker-compose.cluster.yml defines these services, beside the other demos.
#
# These services mount no file, because the engine may be unable to read the clone.
services:
  replica:
    extends: {file: docker-compose.cluster.yml, service: replica}
    profiles: !reset []

  replica-nats:
    extends: {file: docker-compose.cluster.yml, service: replica-nats}
    profiles: !reset []

  balancer:
    extends: {file: docker-compose.cluster.yml, service: balancer}
    profiles: !reset []

  # These two keep their profiles, so only "docker compose run" starts them. Each run builds the clone's current code.
  replica-window:
    extends: {file: docker-compose.cluster.yml, service: replica-window}
    pull_policy: build

  replica-load:
    extends: {file: docker-compose.cluster.yml, service: replica-load}
    pull_policy: build
