# Three nodes on one machine, each with a volume of its own:
#
#   docker compose up --build --detach
#   docker compose exec n1 harmony status --cluster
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
  # There is no TLS here. The nodes talk in clear text over the private network of this file, and the ports below are published
  # on loopback only; whoever reaches one of them reads and writes everything. Do not publish them more widely.
  HARMONY_INSECURE: "on"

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
