# All tests, including the slow ones: every night, and before a release.
name: nightly

on:
  schedule:
    - cron: '43 2 * * *'
  push:
    tags: ['v*.*.*']
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test-all:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    env:
      REQUIRE_DOCKER: '1'
      REQUIRE_BROWSER: '1'
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          # For the updates from earlier releases.
          fetch-depth: 0
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 24.21.0
      - run: npm run test:all

  # The oldest and the newest version of each engine that the README names. The job runs in its image.
  engines:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        include:
          - { image: 'redis:7.0.4', server: redis-server }
          - { image: 'redis:8', server: redis-server }
          - { image: 'valkey/valkey:8.0', server: valkey-server }
          - { image: 'valkey/valkey:9', server: valkey-server }
    container:
      image: ${{ matrix.image }}
      # For cut networks and full disks in the chaos suite.
      options: --user root --privileged
    env:
      REDIS_SERVER: /usr/local/bin/${{ matrix.server }}
    steps:
      - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends ca-certificates git procps
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 24.21.0
      - run: sh stack/bootstrap.sh --cuts --archive
      - run: npx vitest run --project integration --project system
      - run: npm run chaos
      - run: npm run chaos -- --shards 3

  # The Helm chart, on a cluster whose nodes are containers.
  kubernetes:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 24.21.0
      - run: |
          image=item-integration:$(node -p 'require("./package.json").version')
          docker build --tag "$image" .
          echo '{ kind: Cluster, apiVersion: kind.x-k8s.io/v1alpha4, nodes: [{ role: control-plane }, { role: worker }, { role: worker }, { role: worker }] }' |
            kind create cluster --wait 5m --config -
          kind load docker-image "$image"
          # For the autoscaler.
          kubectl apply -f https://github.com/kubernetes-sigs/metrics-server/releases/download/v0.8.0/components.yaml
          kubectl -n kube-system patch deployment metrics-server --type=json \
            -p '[{ "op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": "--kubelet-insecure-tls" }]'
      - run: sh stack/bootstrap.sh --packages && npx vitest run --project slow slow/kubernetes
        env:
          KUBERNETES_CUT: docker kill
          KUBERNETES_BOOT: docker start
