# The small deployment, with SMALL=1 in .env: nginx, one Node process and one Redis. See docs/install.md.

# Compose cannot remove services of docker-compose.yml here, so they get 0 replicas.
x-unused: &unused
  deploy: { replicas: 0 }

x-redis: &redis
  REDIS_URL: redis://redis-1:6379
  REDIS_SENTINELS: ''
  SENTINEL_USERNAME: ''
  SENTINEL_PASSWORD_FILE: ''

# Each check starts programs in its container, which costs more than the idle service. Not for nginx: growing would replace it.
x-seldom: &seldom
  healthcheck: { interval: 15s }

# Docker rejects a limit above the CPUs of the machine.
x-one-cpu: &one-cpu
  resources: { limits: { cpus: '1' } }

services:
  # Instance, push workers and archiver.
  api:
    <<: *seldom
    command:
      - node
      - --max-semi-space-size=8
      - --heap-growing-percent=60
      - --no-allocation-site-pretenuring
      - --no-parallel-scavenge
      - --liftoff-only
      - src/small/main.ts
    environment:
      <<: *redis
      # Otherwise each thread of Node keeps the memory that it has freed.
      MALLOC_ARENA_MAX: 1
      METRICS_TARGETS: items=api:9464,archiver=api:3002,push=api:3003
      ARCHIVER_PORT: 3002
      PUSH_PORT: 3003
      ARCHIVER_PASSWORD_FILE: /run/archiver/password
      ARCHIVE_ACCESS_KEY_ID: ${ARCHIVER_ACCESS_KEY_ID:-${ARCHIVE_ACCESS_KEY_ID:-}}
      ARCHIVE_SECRET_ACCESS_KEY: ${ARCHIVER_SECRET_ACCESS_KEY:-${ARCHIVE_SECRET_ACCESS_KEY:-}}
      HTTPS_PROXY:
      NO_PROXY:
    networks: [outside]
    volumes: ['secret-archiver:/run/archiver:ro', '${ARCHIVE_VOLUME:-archive}:/archive']
    # Its three roles stop in turn.
    stop_grace_period: 60s
    deploy: { <<: *one-cpu, replicas: 1 }

  redis-1:
    <<: *seldom
    command: [sh, /ops/redis/start-small.sh]
    environment: { REDIS_MAXMEMORY: '${REDIS_MAXMEMORY:-128mb}' }
    # The default. Nothing replaces this node, and on one CPU its rewrites would starve the instance.
    cpu_shares: 0
    deploy: *one-cpu

  # Only for "docker compose run archiver node src/archiver/command.ts".
  archiver:
    environment: *redis
    deploy: { <<: *one-cpu, replicas: 0 }

  secrets:
    environment: { SHARDS: small, SMALL_MARK: /redis-1/start-as-master }
    volumes: ['redis-1:/redis-1:ro']

  push: *unused
  keeper: *unused
  redis-2: *unused
  redis-3: *unused
  redis-4: *unused
  sentinel-1: *unused
  sentinel-2: *unused
  sentinel-3: *unused
  redis-exporter: *unused
  nginx-exporter: *unused
  prometheus: *unused
  alertmanager: *unused
  alert-log: *unused
