# A Redis that somebody else runs, with REDIS_URL in .env. See docker-compose.override.yml and docs/redis.md.

# Compose cannot remove services of docker-compose.yml here, so they get 0 replicas.
x-unused: &unused
  deploy: { replicas: 0 }

services:
  api:
    environment:
      &client # Instances on other machines could not read a volume of this one. So .env must have ARCHIVE_URL, or ARCHIVE=none.
      ARCHIVE_URL: ${ARCHIVE_URL:-}
      REDIS_URL: ${REDIS_URL:-}
      # The provider's CA, not ours from tls/compose.env. The folder keys/ is at /keys.
      REDIS_TLS_CA_FILE: ${REDIS_TLS_CA_FILE:-}
      METRICS_TARGETS: items=api:9464,push=push:3000${ARCHIVE_URL:+,archiver=archiver:3000}
      REDIS_SENTINELS: ''
      REDIS_DISK_PATH: ''
      REDIS_USERNAME: ''
      REDIS_PASSWORD_FILE: ''
      SENTINEL_USERNAME: ''
      SENTINEL_PASSWORD_FILE: ''
    networks: [outside]
  archiver:
    environment: *client
    networks: [outside]
    volumes: [{ type: bind, source: '${KEYS_DIR:-./keys}', target: /keys, read_only: true }]
    deploy: { replicas: '0${ARCHIVE_URL:+1}' }

  secrets:
    environment: { SHARDS: managed }
  prometheus:
    environment: { REDIS_NODES: '', SENTINELS: '', PROFILES: '' }

  keeper: *unused
  redis-1: *unused
  redis-2: *unused
  redis-3: *unused
  redis-4: *unused
  sentinel-1: *unused
  sentinel-2: *unused
  sentinel-3: *unused
  redis-exporter: *unused
