# Three nodes and two workers, for trying Roster (docs/operations/install.md):
#
#   docker compose -f deploy/docker/compose.yaml up --build --wait
#
# The web UI is at http://localhost:9094. Clients are not authenticated, so the ports are published
# on 127.0.0.1 only.
name: roster

x-node: &node
  build: {context: ../.., dockerfile: deploy/docker/Dockerfile, target: server}
  depends_on:
    secret: {condition: service_completed_successfully}
  healthcheck:  # the node reaches a leader
    test: [CMD, rosterctl, topic, list, --timeout=3s]
    interval: 5s
    start_period: 60s
  read_only: true
  restart: on-failure
  stop_grace_period: 15s  # more than shutdown.timeout.ms

x-settings: &settings
  ROSTER_CLUSTER_NODES: 1@roster-1:9093,2@roster-2:9093,3@roster-3:9093
  ROSTER_PEER_SECRET_FILE: /secret/peer.secret
  ROSTER_LISTENERS: INTERNAL://:9092,HOST://:19092
  ROSTER_ADMIN_LISTEN: ":9094"
  ROSTER_WORKERS_LISTEN: ":9095"

x-tools: &tools
  build: {context: ../.., dockerfile: deploy/docker/Dockerfile, target: tools}

x-worker: &worker
  <<: *tools
  depends_on:
    shards: {condition: service_completed_successfully}
  environment:
    ROSTER_WORKERS: roster-1,roster-2,roster-3
  stop_grace_period: 15s  # more than --stop-timeout

# The work on one shard: count up from its saved offset.
x-count: &count 'n=$$ROSTER_OFFSET; while sleep 1; do n=$$((n + 1)); echo "$$ROSTER_CONTROL offset $$n"; done'

services:
  # Generates the peer secret at the first start.
  secret:
    <<: *tools
    user: root
    entrypoint: [sh, -c]
    command:
      - test -s /secret/peer.secret ||
        head -c 32 /dev/urandom | base64 | install -m 400 -o 65532 /dev/stdin /secret/peer.secret
    volumes: ["secret:/secret"]

  roster-1:
    <<: *node
    environment:
      <<: *settings
      ROSTER_NODE_ID: 1
      ROSTER_ADVERTISED_LISTENERS: INTERNAL://roster-1:9092,HOST://127.0.0.1:9092
    ports: ["127.0.0.1:9092:19092", "127.0.0.1:9094:9094", "127.0.0.1:9095:9095"]
    volumes: ["data-1:/var/lib/roster", "secret:/secret:ro"]

  roster-2:
    <<: *node
    environment:
      <<: *settings
      ROSTER_NODE_ID: 2
      ROSTER_ADVERTISED_LISTENERS: INTERNAL://roster-2:9092,HOST://127.0.0.1:9192
    ports: ["127.0.0.1:9192:19092", "127.0.0.1:9194:9094", "127.0.0.1:9195:9095"]
    volumes: ["data-2:/var/lib/roster", "secret:/secret:ro"]

  roster-3:
    <<: *node
    environment:
      <<: *settings
      ROSTER_NODE_ID: 3
      ROSTER_ADVERTISED_LISTENERS: INTERNAL://roster-3:9092,HOST://127.0.0.1:9292
    ports: ["127.0.0.1:9292:19092", "127.0.0.1:9294:9094", "127.0.0.1:9295:9095"]
    volumes: ["data-3:/var/lib/roster", "secret:/secret:ro"]

  # Waits for a leader, and creates the shards unless they exist.
  shards:
    <<: *tools
    depends_on: [roster-1, roster-2, roster-3]
    environment:
      ROSTER_BOOTSTRAP: roster-1,roster-2,roster-3
    command: [shard, create, --timeout=60s, bots, alice, bob, carol, dave]

  worker-1:
    <<: *worker
    command: [work, --group=crew, --topic=bots, --name=worker-1, --, sh, -c, *count]

  worker-2:
    <<: *worker
    command: [work, --group=crew, --topic=bots, --name=worker-2, --, sh, -c, *count]

volumes:
  secret:
  data-1:
  data-2:
  data-3:
