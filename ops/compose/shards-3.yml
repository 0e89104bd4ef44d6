# Three Redis masters with two replicas each, which share the items. See docker-compose.override.yml. With SHARDS_BEFORE=1, the
# former single master runs as well, with its replicas, Sentinels and keeper, until its items have moved.

x-cluster: &cluster # Some of the nodes; they name the others.
  REDIS_CLUSTER: ${DATA_NETWORK:-10.89.240}.31:6379,${DATA_NETWORK:-10.89.240}.41:6379,${DATA_NETWORK:-10.89.240}.51:6379

x-former: &former
  REDIS_SENTINELS: ${SHARDS_BEFORE:+sentinel-1:26379,sentinel-2:26379,sentinel-3:26379}

# Compose cannot remove services of docker-compose.yml here, so they get 0 replicas.
x-former-node: &former-node
  deploy: { replicas: '${SHARDS_BEFORE:-0}' }
x-joined: &joined
  cluster: { condition: service_completed_successfully }

x-node: &node
  extends: { file: docker-compose.yml, service: redis-1 }
  command: [sh, /ops/redis/start-cluster-node.sh]
  # Each check starts processes, and nine nodes share this machine.
  healthcheck: { interval: 15s }

services:
  # It does not wait for the cluster, so that it can hold webhooks while Redis is away.
  api:
    environment: { <<: [*cluster, *former] }
  archiver:
    environment: { <<: [*cluster, *former] }
    depends_on: *joined
  keeper:
    environment: { <<: *cluster, REDIS_SENTINELS: '' }
    depends_on: *joined
  # Of the former single master.
  former-keeper:
    extends: { file: docker-compose.yml, service: keeper }
    depends_on: *joined
    deploy: { replicas: '${SHARDS_BEFORE:-0}' }

  # Started by hand: docker compose run --rm shards
  shards:
    extends: { file: docker-compose.yml, service: keeper }
    profiles: [operator]
    restart: 'no'
    cpu_shares: 0
    # Root, because it records in this volume that the items have moved, see ops/compose/check-settings.sh.
    user: '0:0'
    entrypoint:
      - sh
      - -c
      - node src/operator/reshard/main.ts "$$@" && { [ "$${1:-}" != import ] || echo 3 >/run/secrets/shards; }
      - shards
    command: []
    environment: { <<: [*cluster, *former], REDIS_USERNAME: operator, SENTINEL_USERNAME: operator }
    volumes: ['secret-operator:/run/secrets']
    depends_on: *joined
    deploy: { replicas: 1, resources: { limits: { memory: 512m, cpus: '1' } } }

  operator:
    environment: { <<: *cluster, SENTINELS: '' }
    deploy: &asks-all # Its scripts ask all nodes at the same time.
      resources: { limits: { pids: 200 } }

  # Makes one cluster of the nodes, at every "up", and ends.
  cluster:
    extends: { file: docker-compose.yml, service: operator }
    profiles: !reset []
    command:
      - sh
      - /ops/redis/join-cluster.sh
      - ${DATA_NETWORK:-10.89.240}.31:6379,${DATA_NETWORK:-10.89.240}.32:6379,${DATA_NETWORK:-10.89.240}.33:6379
      - ${DATA_NETWORK:-10.89.240}.41:6379,${DATA_NETWORK:-10.89.240}.42:6379,${DATA_NETWORK:-10.89.240}.43:6379
      - ${DATA_NETWORK:-10.89.240}.51:6379,${DATA_NETWORK:-10.89.240}.52:6379,${DATA_NETWORK:-10.89.240}.53:6379
    environment: { PARTITIONS: '${PARTITIONS:-}' }
    deploy: *asks-all
    depends_on:
      # It waits for them itself.
      redis-1-1: &started { condition: service_started }
      redis-1-2: *started
      redis-1-3: *started
      redis-2-1: *started
      redis-2-2: *started
      redis-2-3: *started
      redis-3-1: *started
      redis-3-2: *started
      redis-3-3: *started

  redis-1-1:
    <<: *node
    hostname: redis-1-1
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.31' } }
    environment: { <<: *cluster, ANNOUNCE: '${DATA_NETWORK:-10.89.240}.31' }
    volumes: ['redis-1-1:/data']
  redis-1-2:
    <<: *node
    hostname: redis-1-2
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.32' } }
    environment: { <<: *cluster, ANNOUNCE: '${DATA_NETWORK:-10.89.240}.32' }
    volumes: ['redis-1-2:/data']
  redis-1-3:
    <<: *node
    hostname: redis-1-3
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.33' } }
    environment: { <<: *cluster, ANNOUNCE: '${DATA_NETWORK:-10.89.240}.33' }
    volumes: ['redis-1-3:/data']
  redis-2-1:
    <<: *node
    hostname: redis-2-1
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.41' } }
    environment: { <<: *cluster, ANNOUNCE: '${DATA_NETWORK:-10.89.240}.41' }
    volumes: ['redis-2-1:/data']
  redis-2-2:
    <<: *node
    hostname: redis-2-2
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.42' } }
    environment: { <<: *cluster, ANNOUNCE: '${DATA_NETWORK:-10.89.240}.42' }
    volumes: ['redis-2-2:/data']
  redis-2-3:
    <<: *node
    hostname: redis-2-3
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.43' } }
    environment: { <<: *cluster, ANNOUNCE: '${DATA_NETWORK:-10.89.240}.43' }
    volumes: ['redis-2-3:/data']
  redis-3-1:
    <<: *node
    hostname: redis-3-1
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.51' } }
    environment: { <<: *cluster, ANNOUNCE: '${DATA_NETWORK:-10.89.240}.51' }
    volumes: ['redis-3-1:/data']
  redis-3-2:
    <<: *node
    hostname: redis-3-2
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.52' } }
    environment: { <<: *cluster, ANNOUNCE: '${DATA_NETWORK:-10.89.240}.52' }
    volumes: ['redis-3-2:/data']
  redis-3-3:
    <<: *node
    hostname: redis-3-3
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.53' } }
    environment: { <<: *cluster, ANNOUNCE: '${DATA_NETWORK:-10.89.240}.53' }
    volumes: ['redis-3-3:/data']

  prometheus:
    environment:
      REDIS_NODES: 1-1 1-2 1-3 2-1 2-2 2-3 3-1 3-2 3-3 ${SHARDS_BEFORE:+1 2 3}
      SENTINELS: ${SHARDS_BEFORE:+1 2 3}
  secrets:
    environment:
      SHARDS: 3
      SHARDS_BEFORE: ${SHARDS_BEFORE:-}
      EXPORTER_TARGETS: redis-1:6379,redis-2:6379,redis-3:6379,sentinel-1:26379,sentinel-2:26379,sentinel-3:26379,redis-1-1:6379,redis-1-2:6379,redis-1-3:6379,redis-2-1:6379,redis-2-2:6379,redis-2-3:6379,redis-3-1:6379,redis-3-2:6379,redis-3-3:6379

  redis-1: *former-node
  redis-2: *former-node
  redis-3: *former-node
  sentinel-1: *former-node
  sentinel-2: *former-node
  sentinel-3: *former-node

volumes:
  redis-1-1:
  redis-1-2:
  redis-1-3:
  redis-2-1:
  redis-2-2:
  redis-2-3:
  redis-3-1:
  redis-3-2:
  redis-3-3:
