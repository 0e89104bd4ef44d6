# All tests, including the slow ones: every night, and before a release.
name: nightly

on:
  schedule:
    - cron: '43 2 * * *'
  # By image.yml, before it publishes a tag.
  workflow_call:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test-all:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    env:
      REQUIRE_DOCKER: '1'
      REQUIRE_BROWSER: '1'
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          # For the update from the last release.
          fetch-depth: 0
      - uses: ./.github/actions/node
      # Ubuntu forbids the user namespaces in which the chaos suite cuts networks.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: npm run test:all

  simulation:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: ./.github/actions/node
      - run: npm run simulate -- --seeds 20000
      - run: npm run simulate -- --control all --from 1
      - run: npm run simulate:guards

  without-docker:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: ./.github/actions/node
      - run: sh stack/bootstrap.sh --archive --browser
      - run: .ci/without-docker.sh

  # Not in its image, whose Debian can no longer install packages.
  oldest-redis:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: ./.github/actions/node
      - run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/redis" --override-channels --channel conda-forge redis-server=7.0.4
          echo "REDIS_SERVER=$RUNNER_TEMP/redis/bin/redis-server" >>"$GITHUB_ENV"
      # Ubuntu forbids the user namespaces in which the chaos suite cuts networks.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: sh stack/bootstrap.sh --cuts --archive
      - run: npx vitest run --project integration --project features --project system --project system-alone
      - run: npm run chaos
      - run: npm run chaos -- --shards 3

  # The images that we ship, and the other engines that the README names. The job runs in the image.
  engines:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    # Another project's release must not block one of ours. At night, these jobs fail as usual.
    continue-on-error: ${{ matrix.moves == true && github.event_name == 'push' }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { image: 'redis:8.2.13', server: redis-server }
          - { image: 'redis:8.6.10', server: redis-server }
          - { image: 'redis:8', server: redis-server, moves: true }
          - { image: 'valkey/valkey:8.0', server: valkey-server, moves: true }
          - { image: 'valkey/valkey:9', server: valkey-server, moves: true }
    container:
      image: ${{ matrix.image }}
      # For cut networks and full disks in the chaos suite.
      options: --user root --privileged --init
    env:
      REDIS_SERVER: /usr/local/bin/${{ matrix.server }}
    steps:
      - run: apt-get update -qq && apt-get install -y -qq --no-install-recommends ca-certificates curl git openssl procps
      # The checkout belongs to the user of the runner.
      - run: git config --system safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: ./.github/actions/node
      - run: sh stack/bootstrap.sh --cuts --archive
      - run: npx vitest run --project integration --project features --project system --project system-alone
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
      - uses: ./.github/actions/node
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
