# The checks for each change: .ci/run, as on any machine. nightly.yml also runs the slow tests.
name: ci

on:
  pull_request:
  push:
    branches: [main]
  schedule:
    # New vulnerabilities in packages and images appear without a change of ours.
    - cron: '17 4 * * 1'
  # By image.yml, before it publishes a tag.
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      # The registry is reachable here, so a missing response is a failure.
      REQUIRE_AUDIT: '1'
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: ./.github/actions/node
      - run: .ci/run

  image-patches:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: ./.github/actions/node
      - run: node .ci/image-patches.ts
        env:
          GH_TOKEN: ${{ secrets.GITHUB_TOKEN }}
