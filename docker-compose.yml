# The whole service on one host: nginx, any number of API instances, Redis with Sentinels, monitoring.
#
#   docker compose up --wait --build   start; without --build, Compose takes any image that has the right name
#   docker compose down                stop; the data stays on the named volumes (-v deletes it, the archive and held webhooks)
#
# After a change of .env, run "./items apply". "up" alone removes the old instances first, so an error would stop the service.
#
# Configuration: the file .env (.env.example lists every setting), API keys in keys/, certificates in tls/.

name: item-integration

# The network "outside" has a fixed range. A second deployment that sets only DATA_NETWORK would collide with the first one
# there, so it gets any free range.
include:
  - ops/compose/outside${DATA_NETWORK:+-any}${OUTSIDE_NETWORK:+/../outside}.yml

# --- what several services have in common ---

x-service: &service
  restart: unless-stopped
  init: true
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges:true]
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: '3' }
  # Turns TLS on. Written by ops/tls/make-certificates.sh; without certificates it does not exist.
  env_file: [{ path: '${TLS_DIR:-./tls}/compose.env', required: false }]

# Built here, unless IMAGE names one.
x-image: &image
  image: ${IMAGE:-}
  build: .

# A folder on the host. For a misspelled path, Docker would create an empty one.
x-existing: &existing
  type: bind
  read_only: true
  bind: { create_host_path: false }

x-healthcheck: &healthcheck
  interval: 5s
  # On a busy machine, even a health check takes seconds to start.
  timeout: 10s
  retries: 5
  # Loading a large append-only file takes minutes.
  start_period: 5m

# Fixed addresses instead of DNS, because Docker forgets the name of a stopped container, and a Sentinel that waits for
# DNS does not replace the master.
x-data-hosts: &data-hosts
  extra_hosts:
    - redis-1=${DATA_NETWORK:-10.89.240}.11
    - redis-2=${DATA_NETWORK:-10.89.240}.12
    - redis-3=${DATA_NETWORK:-10.89.240}.13
    - redis-4=${DATA_NETWORK:-10.89.240}.14
    - sentinel-1=${DATA_NETWORK:-10.89.240}.21
    - sentinel-2=${DATA_NETWORK:-10.89.240}.22
    - sentinel-3=${DATA_NETWORK:-10.89.240}.23

# While CPU is short, as when instances start, a master that is silent for 2 s is replaced. This is eight times the weight of
# another container with cgroup v1, and three to five times with v2, where 2048 can be less than the default. Not more,
# because a node that rewrites or loads its files would starve the instances.
x-cpu-first: &cpu-first
  cpu_shares: 8192

x-set: &set
  REDIS_MASTER_NAME: items
  SENTINELS: &sentinels sentinel-1:26379,sentinel-2:26379,sentinel-3:26379
  # Password, users and certificates of the role; see the service "secrets".
  SECRETS: /run/secrets

x-node-settings: &node-settings
  <<: *set
  REDIS_REWRITE: ${REDIS_REWRITE:-on}
  DURABILITY: ${DURABILITY:-}

# A volume of this machine, unless .env names a bucket.
x-archive: &archive
  ARCHIVE_URL: ${ARCHIVE_URL:-/archive}
  ARCHIVE_REGION: ${ARCHIVE_REGION:-}
  ARCHIVE_ACCESS_KEY_ID: ${ARCHIVE_ACCESS_KEY_ID:-}
  ARCHIVE_SECRET_ACCESS_KEY: ${ARCHIVE_SECRET_ACCESS_KEY:-}

# Only with a second site, see docs/second-site.md.
x-site: &site
  SITE: ${SITE:-}
  STANDBY_OF: ${STANDBY_OF:-}
  STANDBY_REGION: ${STANDBY_REGION:-}
  STANDBY_ACCESS_KEY_ID: ${STANDBY_ACCESS_KEY_ID:-}
  STANDBY_SECRET_ACCESS_KEY: ${STANDBY_SECRET_ACCESS_KEY:-}

x-redis: &redis
  <<: [*service, *data-hosts, *cpu-first]
  image: &redis-image ${REDIS_IMAGE:-redis:8.2.13}
  user: redis
  command: [sh, /ops/redis/start-redis.sh]
  tmpfs: [/tmp]
  # Longer than shutdown-timeout (10 s), in which a stopping master waits for its replicas.
  stop_grace_period: 30s
  healthcheck:
    <<: *healthcheck
    test: [CMD, sh, /ops/redis/healthy.sh, node]
    # Without the RDB preamble, a node with many millions of items loads for minutes, see docs/internals/testing.md#measurements.
    start_period: 20m
  depends_on: &has-secrets
    secrets: { condition: service_completed_successfully }
  deploy:
    resources:
      # Twice the maxmemory of redis.conf: rewriting the append-only file copies pages that change meanwhile.
      limits: { memory: 2g, pids: 100, cpus: '2' }

x-sentinel: &sentinel
  <<: [*service, *data-hosts, *cpu-first]
  image: *redis-image
  user: redis
  command: [sh, /ops/redis/start-sentinel.sh]
  tmpfs: [/tmp]
  stop_grace_period: 10s
  healthcheck:
    <<: *healthcheck
    test: [CMD, sh, /ops/redis/healthy.sh, sentinel]
  depends_on: *has-secrets
  deploy:
    resources:
      limits: { memory: 128m, pids: 50, cpus: '0.5' }

services:
  # --- the service ---

  nginx:
    <<: *service
    image: nginx:1.30.9
    user: '101:101'
    # Not in "environment": a further variable there would replace nginx at the next update, also without a proxy.
    command: ${TRUST_PROXY:+env "TRUST_PROXY=${TRUST_PROXY:-}" "PUBLISH=${PUBLISH:-127.0.0.1}"} sh /ops/nginx/start.sh
    environment: { TLS_PORT: '${TLS_PORT:-8443}' }
    ports:
      # PUBLISH is this machine only, unless .env says otherwise. The status page needs no API key, so it is never for others.
      - { host_ip: '${PUBLISH:-127.0.0.1}', published: '${PORT:-8080}', target: 8080 }
      - { host_ip: '${PUBLISH:-127.0.0.1}', published: '${TLS_PORT:-8443}', target: 8443 }
      - { host_ip: 127.0.0.1, published: '${STATUS_PORT:-8082}', target: 8082 }
    networks: [public, edge, nginx-status]
    volumes:
      - ./nginx.conf:/etc/nginx/nginx.conf:ro
      - ./ops/nginx:/ops/nginx:ro
      - secret-nginx:/etc/nginx/certificates:ro
    tmpfs: [/tmp, '/tmp/nginx:mode=1777,size=900m']
    # Not until they are healthy: after a slow start, Compose would never start nginx. It finds ready instances by itself.
    depends_on: [api]
    stop_grace_period: 30s
    healthcheck:
      <<: *healthcheck
      test: [CMD-SHELL, 'curl -kfsS -o /dev/null "$${NGINX_URL:-http://127.0.0.1:8080}/readyz"']
    deploy:
      resources:
        # The bodies of one address take up to 1.6 GB, and 800 MB of its tmpfs; see limit_conn in nginx.conf.
        # worker_processes bounds its CPU. Docker would reject a limit of two cores on a machine with one.
        limits: { memory: 2560m, pids: 50 }

  api:
    <<: [*service, *data-hosts, *image]
    environment:
      <<: [*archive, *site]
      # A volume of this machine, unless .env names a bucket. See docs/webhooks.md#during-an-outage.
      HOLD_URL: ${HOLD_URL:-/holding}
      HOLD_REGION: ${HOLD_REGION:-}
      HOLD_ACCESS_KEY_ID: ${HOLD_ACCESS_KEY_ID:-}
      HOLD_SECRET_ACCESS_KEY: ${HOLD_SECRET_ACCESS_KEY:-}
      HOST: 0.0.0.0
      PORT: 3000
      STREAM_PORT: 3001
      METRICS_PORT: 9464
      METRICS_TARGETS: items=api:9464,keeper=keeper:3000,push=push:3000,archiver=archiver:3000
      WANTED_PROCESSES_FILE: /run/secrets/wanted.json
      REDIS_SENTINELS: *sentinels
      REDIS_MASTER_NAME: items
      REDIS_USERNAME: service
      REDIS_PASSWORD_FILE: /run/secrets/password
      SENTINEL_USERNAME: service
      SENTINEL_PASSWORD_FILE: /run/secrets/password
      # Only nginx and Prometheus can reach the instances. They get the rest to reject an error before nginx does.
      TRUST_PROXY: private${TRUST_PROXY:+,}${TRUST_PROXY:-}
      # Requests need a key as soon as this file exists. It must exist if other machines can connect (PUBLISH), unless
      # AUTH is off.
      API_KEYS_FILE: /keys/api-keys.json
      # Webhooks, with their secrets beside it.
      SOURCES_FILE: /keys/sources.json
      # Consumers.
      SUBSCRIPTIONS_FILE: /keys/subscriptions.json
      PUSH_KEY_FILE: /run/secrets/push-key
      SETUP_KEY_FILE: /run/secrets/setup.key
      # Docker keeps all named volumes on one disk, so this one shows the free space of Redis, without access to its data.
      REDIS_DISK_PATH: /run/secrets
      PUBLISH: ${PUBLISH:-127.0.0.1}
      # From .env as they are; empty is unset.
      AUTH: ${AUTH:-}
      PUBLIC_URL: ${PUBLIC_URL:-}
      ALLOWED_HOSTS: ${ALLOWED_HOSTS:-}
      CORS_ORIGINS: ${CORS_ORIGINS:-}
      PUSH_TARGETS: ${PUSH_TARGETS:-}
      RATE_LIMIT_PER_SECOND: ${RATE_LIMIT_PER_SECOND:-}
      RATE_LIMIT_BURST: ${RATE_LIMIT_BURST:-}
      MAX_REQUESTS_PER_CLIENT: ${MAX_REQUESTS_PER_CLIENT:-}
      LOG_LEVEL: ${LOG_LEVEL:-}
      PARTITIONS: ${PARTITIONS:-}
      INDEX_BUCKETS: ${INDEX_BUCKETS:-}
      ACKS: ${ACKS:-}
      ACK_TIMEOUT_MS: ${ACK_TIMEOUT_MS:-}
      REPLICA_GRACE_MS: ${REPLICA_GRACE_MS:-}
      DURABILITY: ${DURABILITY:-}
      LOCK_WAIT_MS: ${LOCK_WAIT_MS:-}
      SAVE_DEADLINE_MS: ${SAVE_DEADLINE_MS:-}
      MAX_PENDING_SAVES: ${MAX_PENDING_SAVES:-}
      MAX_CONTENT_BYTES: ${MAX_CONTENT_BYTES:-}
      MAX_CONTENT_LEVELS: ${MAX_CONTENT_LEVELS:-}
      CONTENT_RETENTION: ${CONTENT_RETENTION:-}
      FORGET_AFTER: ${FORGET_AFTER:-}
      FORGET_AFTER_ACCEPT: ${FORGET_AFTER_ACCEPT:-}
      MAX_FEED_CONSUMERS: ${MAX_FEED_CONSUMERS:-}
      OTEL_EXPORTER_OTLP_ENDPOINT: ${OTEL_EXPORTER_OTLP_ENDPOINT:-}
      OTEL_TRACES_SAMPLER: ${OTEL_TRACES_SAMPLER:-}
      OTEL_TRACES_SAMPLER_ARG: ${OTEL_TRACES_SAMPLER_ARG:-}
      OTEL_SERVICE_NAME: ${OTEL_SERVICE_NAME:-}
    networks: [edge, data, metrics, push, 'archive${ARCHIVE_URL:+-outside}${HOLD_URL:+-outside}']
    volumes:
      - secret-service:/run/secrets:ro
      - ${ARCHIVE_VOLUME:-archive}:/archive:ro
      - holding:/holding
      # Mount the folder, because editors replace the file.
      - { <<: *existing, source: '${KEYS_DIR:-./keys}', target: /keys }
    tmpfs: [/tmp]
    # It does not wait for the Redis nodes, because it also works while one of them is down.
    depends_on: *has-secrets
    # Longer than SHUTDOWN_GRACE_MS (15 s).
    stop_grace_period: 30s
    deploy:
      replicas: ${INSTANCES:-2}
      resources:
        limits: { memory: 512m, pids: 100, cpus: '1.5' }

  # Completes each failover, see docs/internals/architecture.md#the-fence. One is enough; the second takes over when the first is down.
  keeper:
    <<: [*service, *data-hosts, *image, *cpu-first]
    command:
      [node, --max-semi-space-size=16, --heap-growing-percent=100, --no-allocation-site-pretenuring, src/keeper/main.ts]
    healthcheck: { interval: 10s }
    environment:
      HOST: 0.0.0.0
      PORT: 3000
      REDIS_SENTINELS: *sentinels
      REDIS_MASTER_NAME: items
      REDIS_USERNAME: keeper
      REDIS_PASSWORD_FILE: /run/secrets/password
      SENTINEL_USERNAME: keeper
      SENTINEL_PASSWORD_FILE: /run/secrets/password
      LOG_LEVEL: ${LOG_LEVEL:-}
      DURABILITY: ${DURABILITY:-}
    networks: [data, metrics]
    volumes: ['secret-keeper:/run/secrets:ro']
    tmpfs: [/tmp]
    depends_on: *has-secrets
    stop_grace_period: 30s
    deploy:
      replicas: 2
      resources:
        limits: { memory: 256m, pids: 50, cpus: '0.5' }

  # Copies all items to the archive, and removes old contents from Redis when memory is short. See docs/backup.md.
  archiver:
    <<: [*service, *data-hosts, *image]
    command:
      [
        node,
        --max-semi-space-size=16,
        --heap-growing-percent=100,
        --no-allocation-site-pretenuring,
        src/archiver/main.ts,
      ]
    # Not /readyz, because a broken archive must not stop a start or an update. Alerts report it.
    healthcheck:
      interval: 10s
      test: [CMD, bash, /app/ops/container/check.sh, /livez]
    environment:
      <<: [*archive, *site]
      # That of a site writes claims and reports there.
      HOLD_URL: ${SITE:+${HOLD_URL:-}}
      HOLD_REGION: ${SITE:+${HOLD_REGION:-}}
      HOLD_ACCESS_KEY_ID: ${SITE:+${HOLD_ACCESS_KEY_ID:-}}
      HOLD_SECRET_ACCESS_KEY: ${SITE:+${HOLD_SECRET_ACCESS_KEY:-}}
      # With a key of its own, that of the instances needs only the rights to read.
      ARCHIVE_ACCESS_KEY_ID: ${ARCHIVER_ACCESS_KEY_ID:-${ARCHIVE_ACCESS_KEY_ID:-}}
      ARCHIVE_SECRET_ACCESS_KEY: ${ARCHIVER_SECRET_ACCESS_KEY:-${ARCHIVE_SECRET_ACCESS_KEY:-}}
      HOST: 0.0.0.0
      PORT: 3000
      REDIS_SENTINELS: *sentinels
      REDIS_MASTER_NAME: items
      REDIS_USERNAME: archiver
      REDIS_PASSWORD_FILE: /run/secrets/password
      SENTINEL_USERNAME: archiver
      SENTINEL_PASSWORD_FILE: /run/secrets/password
      LOG_LEVEL: ${LOG_LEVEL:-}
      ACKS: ${ACKS:-}
      ACK_TIMEOUT_MS: ${ACK_TIMEOUT_MS:-}
      REPLICA_GRACE_MS: ${REPLICA_GRACE_MS:-}
      DURABILITY: ${DURABILITY:-}
      SEAL_THREADS: ${SEAL_THREADS:-}
    networks: [data, metrics, 'archive${ARCHIVE_URL:+-outside}${SITE:+-outside}']
    volumes: ['secret-archiver:/run/secrets:ro', '${ARCHIVE_VOLUME:-archive}:/archive']
    tmpfs: [/tmp]
    depends_on: *has-secrets
    stop_grace_period: 30s
    deploy:
      resources:
        # For up to eight threads, which run only under load. A CPU limit would limit the saves of all instances.
        limits: { memory: 2g, pids: 100 }

  # Posts the items of subscriptions to their endpoints. It has a way out, and no access to Redis.
  push:
    <<: [*service, *image]
    command:
      [node, --max-semi-space-size=16, --heap-growing-percent=100, --no-allocation-site-pretenuring, src/push/main.ts]
    healthcheck: { interval: 10s }
    environment:
      HOST: 0.0.0.0
      PORT: 3000
      ITEMS_URL: http://api:3000
      PUSH_KEY_FILE: /run/secrets/key
      SETUP_KEY_FILE: /run/secrets/setup.key
      PUSH_TARGETS: ${PUSH_TARGETS:-}
      SUBSCRIPTIONS_FILE: /keys/subscriptions.json
      SOURCES_FILE: /keys/sources.json
      LOG_LEVEL: ${LOG_LEVEL:-}
      # From .env, see docs/push.md. An empty default would replace the proxy that Docker itself is configured with.
      HTTPS_PROXY:
      NO_PROXY:
    networks: [push, outside]
    volumes:
      - secret-push:/run/secrets:ro
      - { <<: *existing, source: '${KEYS_DIR:-./keys}', target: /keys }
    tmpfs: [/tmp]
    depends_on: *has-secrets
    stop_grace_period: 30s
    deploy:
      # A push costs a worker about as much as an instance. Until somebody scales, one worker saves memory.
      replicas: ${PUSH_WORKERS:-${INSTANCES:-1}}
      resources:
        # An event can have 8 MiB, and each one in flight needs several copies.
        limits: { memory: 768m, pids: 50, cpus: '1.5' }

  # --- Redis ---

  redis-1:
    <<: *redis
    hostname: redis-1
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.11' } }
    environment: { <<: *node-settings, ANNOUNCE: redis-1, INITIAL_MASTER: redis-1 }
    volumes: ['./ops/redis:/ops/redis:ro', 'redis-1:/data', 'secret-replication:/run/secrets:ro']
  redis-2:
    <<: *redis
    hostname: redis-2
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.12' } }
    environment: { <<: *node-settings, ANNOUNCE: redis-2, INITIAL_MASTER: redis-1 }
    volumes: ['./ops/redis:/ops/redis:ro', 'redis-2:/data', 'secret-replication:/run/secrets:ro']
  redis-3:
    <<: *redis
    hostname: redis-3
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.13' } }
    environment: { <<: *node-settings, ANNOUNCE: redis-3, INITIAL_MASTER: redis-1 }
    volumes: ['./ops/redis:/ops/redis:ro', 'redis-3:/data', 'secret-replication:/run/secrets:ro']
  # One more replica, with COMPOSE_PROFILES=replica in .env.
  redis-4:
    <<: *redis
    profiles: [replica]
    hostname: redis-4
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.14' } }
    environment: { <<: *node-settings, ANNOUNCE: redis-4, INITIAL_MASTER: redis-1 }
    volumes: ['./ops/redis:/ops/redis:ro', 'redis-4:/data', 'secret-replication:/run/secrets:ro']

  # The volumes of the Sentinels have the current master and their votes. Without them, a Sentinel could vote twice.
  sentinel-1:
    <<: *sentinel
    hostname: sentinel-1
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.21' } }
    environment: { <<: *set, ANNOUNCE: sentinel-1, INITIAL_MASTER: redis-1 }
    volumes: ['./ops/redis:/ops/redis:ro', 'sentinel-1:/data', 'secret-sentinel:/run/secrets:ro']
  sentinel-2:
    <<: *sentinel
    hostname: sentinel-2
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.22' } }
    environment: { <<: *set, ANNOUNCE: sentinel-2, INITIAL_MASTER: redis-1 }
    volumes: ['./ops/redis:/ops/redis:ro', 'sentinel-2:/data', 'secret-sentinel:/run/secrets:ro']
  sentinel-3:
    <<: *sentinel
    hostname: sentinel-3
    networks: { data: { ipv4_address: '${DATA_NETWORK:-10.89.240}.23' } }
    environment: { <<: *set, ANNOUNCE: sentinel-3, INITIAL_MASTER: redis-1 }
    volumes: ['./ops/redis:/ops/redis:ro', 'sentinel-3:/data', 'secret-sentinel:/run/secrets:ro']

  # Runs first at every "up", then ends: checks .env, creates missing passwords and keys, and installs them and certificates on
  # one volume for each role. It also prepares a new volume for held webhooks. "docker compose logs secrets" shows what is
  # wrong. Runs as root, because new volumes belong to root. It can read any file, and has no network.
  secrets:
    <<: *service
    image: *redis-image
    user: '0:0'
    cap_add: [DAC_READ_SEARCH]
    restart: 'no'
    network_mode: none
    command:
      - sh
      - -ec
      - |
        sh /project/ops/compose/check-settings.sh /project /keys
        sh /project/ops/redis/make-secrets.sh /secrets --readable
        sh /project/ops/compose/install-setup-key.sh /keys/setup.key /secrets
        sh /project/ops/tls/install-certificates.sh /tls /secrets
        sh /project/ops/compose/write-wanted.sh /secrets/service/wanted.json
        chmod 777 /holding
        [ -n "$$(ls -A /holding)" ] || : >/holding/holding.json
        # The entrypoint of the image sets umask 0077, and the instances are another user. This also repairs older volumes.
        [ ! -O /holding/holding.json ] || chmod 644 /holding/holding.json
    environment:
      SHARDS: 1
      SHARDS_FILE: /secrets/operator/shards
      TLS_IN_ENV: ${TLS:-}
      TLS_MARK: /secrets/nginx/nginx.crt
      ARCHIVE: ${ARCHIVE:-}
      ARCHIVE_URL: ${ARCHIVE_URL:-}
      SITE: ${SITE:-}
      HOLD_URL: ${HOLD_URL:-}
      STANDBY_OF: ${STANDBY_OF:-}
      SMALL: ${SMALL:-}
      PROFILES: ${COMPOSE_PROFILES:-}
      INSTANCES: ${INSTANCES:-}
      PUSH_WORKERS: ${PUSH_WORKERS:-}
      # The addresses that the exporter sends its password to.
      EXPORTER_TARGETS: redis-1:6379,redis-2:6379,redis-3:6379,redis-4:6379,sentinel-1:26379,sentinel-2:26379,sentinel-3:26379
    volumes:
      - .:/project:ro
      - { <<: *existing, source: '${TLS_DIR:-./tls}', target: /tls }
      - { <<: *existing, source: '${KEYS_DIR:-./keys}', target: /keys }
      - secret-nginx:/secrets/nginx
      - secret-service:/secrets/service
      - secret-push:/secrets/push
      - secret-archiver:/secrets/archiver
      - secret-keeper:/secrets/keeper
      - secret-replication:/secrets/replication
      - secret-sentinel:/secrets/sentinel
      - secret-exporter:/secrets/exporter
      - secret-operator:/secrets/operator
      # Never a folder of the host, which can be empty because its disk is not mounted.
      - holding:/holding
    deploy:
      resources:
        limits: { memory: 64m, pids: 20, cpus: '0.5' }

  # Started by hand: docker compose run --rm operator sh /ops/redis/cli.sh redis-1:6379 info replication
  operator:
    <<: [*service, *data-hosts]
    image: *redis-image
    profiles: [operator]
    restart: 'no'
    user: redis
    networks: [data]
    environment: *set
    volumes: ['./ops/redis:/ops/redis:ro', 'secret-operator:/run/secrets:ro']
    tmpfs: [/tmp, /data]
    deploy:
      resources:
        limits: { memory: 128m, pids: 50, cpus: '0.5' }

  # --- monitoring, unless MONITORING is 0 ---

  # The images of the exporters have no program for a healthcheck; Prometheus watches them.
  redis-exporter:
    <<: [*service, *data-hosts]
    image: oliver006/redis_exporter:v1.101.1
    user: '59000:59000'
    command:
      # Prometheus sends the node with each request.
      - --redis.addr=
      - --redis.user=exporter
      - --redis.password-file=/run/secrets/passwords.json
      # The reply of CONFIG could contain secrets.
      - --config-command=-
      # Shorter than the timeout of Prometheus.
      - --connection-timeout=3s
    # Its user may not ask for the command log, and each attempt would add to ACL LOG.
    environment: { REDIS_EXPORTER_EXCLUDE_COMMANDLOG_METRICS: 'true' }
    networks: [data, metrics]
    volumes: ['secret-exporter:/run/secrets:ro']
    depends_on: *has-secrets
    deploy:
      replicas: ${MONITORING:-1}
      resources:
        limits: { memory: 64m, pids: 50, cpus: '0.5' }

  nginx-exporter:
    <<: *service
    image: nginx/nginx-prometheus-exporter:1.5.5
    user: '1001:1001'
    command: ['--nginx.scrape-uri=http://nginx:8081/nginx_status', '--nginx.timeout=3s']
    networks: [nginx-status, metrics]
    deploy:
      replicas: ${MONITORING:-1}
      resources:
        limits: { memory: 64m, pids: 50, cpus: '0.5' }

  prometheus:
    <<: *service
    image: prom/prometheus:v3.13.7
    user: '65534:65534'
    entrypoint: [sh, /etc/prometheus/start.sh]
    environment: { INSTANCES: '${INSTANCES:-2}', PROFILES: '${COMPOSE_PROFILES:-}' }
    # For this machine only, like Alertmanager, because neither has a password.
    ports: ['127.0.0.1:${PROMETHEUS_PORT:-9090}:9090']
    networks: [metrics, dashboards, push]
    volumes: ['./ops/prometheus:/etc/prometheus:ro', 'prometheus:/prometheus']
    tmpfs: [/tmp, '/tmp/prometheus:mode=1777']
    healthcheck:
      <<: *healthcheck
      interval: 10s
      test: [CMD, promtool, check, ready, '--url=http://127.0.0.1:9090']
    deploy:
      replicas: ${MONITORING:-1}
      resources:
        limits: { memory: 1g, pids: 100, cpus: '1' }

  # For your own receivers, copy ops/alertmanager/alertmanager.yml, and name the copy in ALERTMANAGER_FILE.
  alertmanager:
    <<: *service
    image: prom/alertmanager:v0.35.1
    user: '65534:65534'
    command:
      - --config.file=/etc/alertmanager/${ALERTMANAGER_FILE:-alertmanager.yml}
      - --storage.path=/alertmanager
      # There is only one Alertmanager.
      - --cluster.listen-address=
    ports: ['127.0.0.1:${ALERTMANAGER_PORT:-9093}:9093']
    networks: [metrics, dashboards]
    volumes: ['./ops/alertmanager:/etc/alertmanager:ro', 'alertmanager:/alertmanager']
    healthcheck:
      <<: *healthcheck
      interval: 10s
      test: [CMD, amtool, cluster, show, '--alertmanager.url=http://127.0.0.1:9093']
    deploy:
      replicas: ${MONITORING:-1}
      resources:
        limits: { memory: 256m, pids: 50, cpus: '0.5' }

  # The sample receiver: docker compose logs alert-log
  alert-log:
    <<: [*service, *image]
    user: '1000:1000'
    command: [node, /ops/alertmanager/log-alerts.mts]
    networks: [metrics]
    volumes: ['./ops/alertmanager:/ops/alertmanager:ro']
    healthcheck:
      <<: *healthcheck
      interval: 10s
      test: [CMD, bash, -c, ': </dev/tcp/127.0.0.1/9095']
    deploy:
      replicas: ${MONITORING:-1}
      resources:
        limits: { memory: 128m, pids: 50, cpus: '0.5' }

# "internal" networks have no connection to the outside.
networks:
  # nginx, for its ports, and a proxy of yours.
  public:
  # From nginx to the instances.
  edge: { internal: true }
  # From the push workers to the instances.
  push: { internal: true }
  # Instances and archiver have a way out only for a bucket. The last one is for those that have two.
  archive: { internal: true }
  archive-outside:
  archive-outside-outside:
  # Redis and Sentinels, and their clients.
  data:
    # The name contains the range, because a command with another DATA_NETWORK would otherwise disconnect all running
    # nodes.
    name: ${COMPOSE_PROJECT_NAME:-item-integration}_data_${DATA_NETWORK:-10.89.240}
    internal: true
    ipam:
      config:
        # Instances get addresses from the upper half, so that none gets that of a stopped node.
        - subnet: ${DATA_NETWORK:-10.89.240}.0/24
          ip_range: ${DATA_NETWORK:-10.89.240}.128/25
  # From Prometheus to what it scrapes.
  metrics: { internal: true }
  # From the exporter of nginx to nginx.
  nginx-status: { internal: true }
  # Prometheus and Alertmanager, for their ports on this host and for the receivers of alerts outside.
  dashboards:

volumes:
  archive:
  holding:
  redis-1:
  redis-2:
  redis-3:
  redis-4:
  sentinel-1:
  sentinel-2:
  sentinel-3:
  prometheus:
  alertmanager:
  secret-nginx:
  secret-service:
  secret-push:
  secret-archiver:
  secret-keeper:
  secret-replication:
  secret-sentinel:
  secret-exporter:
  secret-operator:
