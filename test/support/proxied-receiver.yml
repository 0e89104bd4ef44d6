# Only containers with a way out can reach it.
services:
  receiver:
    build: { context: ., target: dependencies }
    command: [node, /proxied-receiver.mjs]
    networks: { outside: { aliases: [receiver.test] } }
    volumes: ['./test/support/proxied-receiver.mjs:/proxied-receiver.mjs:ro', '${KEYS_DIR}:/keys:ro']
