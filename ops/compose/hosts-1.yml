# One Redis master on three machines, see docs/install.md#three-machines. COMPOSE_FILE in .env adds this file to docker-compose.yml.

# The same names as on one machine, with the address of their machine. No host networking: a firewall such as ufw would shut
# out the containers of its own machine.
x-hosts: &hosts
  extra_hosts: !override
    - redis-1=${HOST_1:?set it in .env}
    - redis-2=${HOST_2:?set it in .env}
    - redis-3=${HOST_3:?set it in .env}
    - sentinel-1=${HOST_1}
    - sentinel-2=${HOST_2}
    - sentinel-3=${HOST_3}

x-redis: &redis
  <<: *hosts
  ports: ['${HOST_ADDRESS:?set it in .env}:6379:6379']

x-sentinel: &sentinel
  <<: *hosts
  ports: ['${HOST_ADDRESS}:26379:26379']

# A volume of one machine would be lost with it. So .env must have ARCHIVE_URL, or ARCHIVE=none.
x-archive: &archive
  ARCHIVE_URL: ${ARCHIVE_URL:-}
x-targets: &targets
  METRICS_TARGETS: items=api:9464,keeper=keeper:3000,push=push:3000${ARCHIVE_URL:+,archiver=archiver:3000}
x-archiver: &archiver
  deploy: { replicas: '0${ARCHIVE_URL:+1}' }

services:
  # COMPOSE_PROFILES is the address of the machine, so each starts its own two.
  redis-1: { <<: *redis, profiles: ['${HOST_1}'] }
  redis-2: { <<: *redis, profiles: ['${HOST_2}'] }
  redis-3: { <<: *redis, profiles: ['${HOST_3}'] }
  redis-4: !reset null
  sentinel-1: { <<: *sentinel, profiles: ['${HOST_1}'] }
  sentinel-2: { <<: *sentinel, profiles: ['${HOST_2}'] }
  sentinel-3: { <<: *sentinel, profiles: ['${HOST_3}'] }

  api:
    <<: *hosts
    environment: { <<: [*archive, *targets] }
    volumes: ['${HOLD_VOLUME:-holding}:/holding']
  archiver:
    <<: [*hosts, *archiver]
    environment: *archive
  keeper: *hosts
  operator: *hosts
  redis-exporter: *hosts

  secrets:
    environment:
      # For ops/compose/check-settings.sh, and the file that all passwords are made from.
      HOSTS: ${HOST_1} ${HOST_2} ${HOST_3}
      HOST_ADDRESS: ${HOST_ADDRESS}
      ARCHIVE_VOLUME: ${ARCHIVE_VOLUME:-}
      PASSWORD_SEED: /tls/password-seed

networks:
  data: { internal: false }
