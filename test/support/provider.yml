# A Redis with the defaults of a provider, which only containers with a way out can reach.
services:
  provider:
    image: redis:8.2.13
    command: [redis-server, --requirepass, secret, --save, '', --maxmemory-policy, volatile-lru]
    networks: [outside]
