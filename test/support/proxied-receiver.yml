# Only containers with a way out can reach it.
services:
  receiver:
    image: node:24.21.0-slim
    command: [node, /proxied-receiver.mjs]
    networks: { outside: { aliases: [receiver.test] } }
    volumes: ['./test/support/proxied-receiver.mjs:/proxied-receiver.mjs:ro', '${KEYS_DIR}:/keys:ro']
