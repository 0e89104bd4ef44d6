# Without swap, the kernel kills a process that needs more than its limit.
x-512: &512
  memswap_limit: 512m
  deploy: { resources: { limits: { memory: 512m } } }
services:
  api: *512
  push: *512
  receiver:
    build: { context: ., target: dependencies }
    command: [node, /large-receiver.mjs]
    init: true
    networks: { outside: { aliases: [receiver.test] } }
    volumes: ['./test/support/large-receiver.mjs:/large-receiver.mjs:ro']
