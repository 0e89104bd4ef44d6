# Three Redis masters on three machines, see docs/install.md#three-machines. Each machine has one node of each: redis-1 to redis-3.

x-cluster: &cluster # Some of the nodes; they name the others.
  REDIS_CLUSTER: ${HOST_1:?set it in .env}:6381,${HOST_2:?set it in .env}:6381,${HOST_3:?set it in .env}:6381

x-client: &client
  <<: *cluster
  REDIS_SENTINELS: ''
  REDIS_MASTER_NAME: ''

x-joined: &joined
  depends_on:
    cluster: { condition: service_completed_successfully }

# A volume of one machine would be lost with it. So .env must have ARCHIVE_URL, or ARCHIVE=none.
x-archive: &archive
  ARCHIVE_URL: ${ARCHIVE_URL:-}
x-targets: &targets
  METRICS_TARGETS: items=api:9464,keeper=keeper:3000,push=push:3000${ARCHIVE_URL:+,archiver=archiver:3000}
x-archiver: &archiver
  deploy: { replicas: '0${ARCHIVE_URL:+1}' }

services:
  # It does not wait for the cluster, so that it can hold webhooks while Redis is away.
  api:
    environment: { <<: [*client, *archive, *targets] }
    volumes: ['${HOLD_VOLUME:-holding}:/holding']
  archiver:
    <<: [*joined, *archiver]
    environment: { <<: [*client, *archive] }
  keeper:
    <<: *joined
    environment: *client
  operator:
    environment: { <<: *cluster, SENTINELS: '' }
    deploy: &asks-all # Its scripts ask all nodes at the same time.
      resources: { limits: { pids: 200 } }

  # Makes one cluster of the nodes, at every "up", and ends. The first node of each shard becomes its master.
  cluster:
    extends: { file: docker-compose.yml, service: operator }
    profiles: !reset []
    command:
      - sh
      - /ops/redis/join-cluster.sh
      - ${HOST_1}:6381,${HOST_2}:6381,${HOST_3}:6381
      - ${HOST_2}:6382,${HOST_3}:6382,${HOST_1}:6382
      - ${HOST_3}:6383,${HOST_1}:6383,${HOST_2}:6383
    environment: { PARTITIONS: '${PARTITIONS:-}' }
    deploy: *asks-all
    depends_on:
      redis-1: &started { condition: service_started }
      redis-2: *started
      redis-3: *started

  redis-1: &node
    command: [sh, /ops/redis/start-cluster-node.sh]
    healthcheck: { interval: 15s }
    environment: { <<: *cluster, ANNOUNCE: '${HOST_ADDRESS:?set it in .env}', ANNOUNCE_PORT: 6381 }
    ports: ['${HOST_ADDRESS}:6381:6379', '${HOST_ADDRESS}:16381:16379']
  redis-2:
    <<: *node
    environment: { <<: *cluster, ANNOUNCE: '${HOST_ADDRESS}', ANNOUNCE_PORT: 6382 }
    ports: ['${HOST_ADDRESS}:6382:6379', '${HOST_ADDRESS}:16382:16379']
  redis-3:
    <<: *node
    environment: { <<: *cluster, ANNOUNCE: '${HOST_ADDRESS}', ANNOUNCE_PORT: 6383 }
    ports: ['${HOST_ADDRESS}:6383:6379', '${HOST_ADDRESS}:16383:16379']
  redis-4: !reset null
  sentinel-1: !reset null
  sentinel-2: !reset null
  sentinel-3: !reset null

  prometheus:
    environment: { SENTINELS: '' }
  secrets:
    environment:
      SHARDS: 3
      # As in hosts-1.yml.
      HOSTS: ${HOST_1} ${HOST_2} ${HOST_3}
      HOST_ADDRESS: ${HOST_ADDRESS}
      ARCHIVE_VOLUME: ${ARCHIVE_VOLUME:-}
      PASSWORD_SEED: /tls/password-seed

networks:
  data: { internal: false }
