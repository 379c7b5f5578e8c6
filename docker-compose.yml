# Three nodes on one machine, each with a volume of its own:
#
#   (umask 077; echo "HARMONY_CLUSTER_KEY=$(openssl rand -base64 32)" >.env)
#   echo "HARMONY_ROOT_PASSWORD=$(openssl rand -hex 16)" >>.env
#   docker compose up --build --detach
#   docker compose exec n1 harmony status --cluster --user root
#
# From the host, a client finds them at 127.0.0.1:2379, 127.0.0.1:2389 and 127.0.0.1:2399.

x-node: &node
  image: harmonydb
  # n1 builds the image for all three.
  pull_policy: never
  restart: unless-stopped
  # A node that cannot stop exits by itself after 25 s.
  stop_grace_period: 30s

x-environment: &environment
  # Every address of the container, so that both the other containers and the health check inside reach it.
  HARMONY_LISTEN: "0.0.0.0:2379"
  # The nodes use mutual TLS, and clients need a login.
  HARMONY_CLUSTER_KEY: "${HARMONY_CLUSTER_KEY:?put it into .env, as the top of docker-compose.yml shows}"
  HARMONY_ROOT_PASSWORD: "${HARMONY_ROOT_PASSWORD:?put it into .env, as the top of docker-compose.yml shows}"
  # Clients have no TLS. They use the private network of this file, or the ports below, which are on loopback.
  HARMONY_INSECURE_TRANSPORT: "on"

services:
  n1:
    <<: *node
    build: .
    pull_policy: build
    hostname: n1
    environment:
      <<: *environment
      HARMONY_NAME: n1
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["n1:/var/lib/harmony"]

  n2:
    <<: *node
    depends_on: [n1]
    hostname: n2
    environment:
      <<: *environment
      HARMONY_NAME: n2
    ports: ["127.0.0.1:2389:2379"]
    volumes: ["n2:/var/lib/harmony"]

  n3:
    <<: *node
    depends_on: [n1]
    hostname: n3
    environment:
      <<: *environment
      HARMONY_NAME: n3
    ports: ["127.0.0.1:2399:2379"]
    volumes: ["n3:/var/lib/harmony"]

volumes:
  n1:
  n2:
  n3:
