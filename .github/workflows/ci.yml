# Runs the steps of .ci/run as parallel jobs. test/repo/rules/workflows.test.ts keeps the two lists equal.
# For a tag, once a week (schedules.yml) and on request, it also runs test:release.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

jobs:
  check:
    name: ${{ matrix.script }}${{ matrix.shard && format(' {0}', matrix.shard) }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { script: test }
          - { script: verify }
          - { script: 'test:system', shard: 1/3 }
          - { script: 'test:system', shard: 2/3 }
          - { script: 'test:system', shard: 3/3 }
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # .ci/run and some tests need root, and Ubuntu's chromium is a snap.
    container:
      image: node:26-bookworm
      # --init reaps orphans, which would otherwise look alive to a test that has killed them.
      # Tests create a process namespace and mount a small tmpfs. Both need SYS_ADMIN, and Docker's AppArmor profile denies mounts.
      options: --init --cap-add SYS_ADMIN --security-opt apparmor=unconfined --shm-size 1g
    steps: &steps
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build the released commits.
          fetch-depth: 0
          persist-credentials: false
      # Git refuses to read a repository of another user.
      - run: chown -R root:root "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
          post-cleanup: none
      - run: .ci/run npm run "$SCRIPT" -- ${SHARD:+"--shard=$SHARD"}
        env:
          SCRIPT: ${{ matrix.script }}
          SHARD: ${{ matrix.shard }}

  before-release:
    name: ${{ matrix.script }} ${{ matrix.shard }}
    # A called workflow sees the ref of its caller.
    if: github.ref_type == 'tag' || github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        include:
          - { script: 'test:release', shard: 1/4 }
          - { script: 'test:release', shard: 2/4 }
          - { script: 'test:release', shard: 3/4 }
          - { script: 'test:release', shard: 4/4 }
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    container:
      image: node:26-bookworm
      # As above. The tests on separate hosts also make network devices, and delay packets in a real-time process behind a tun device.
      options: >-
        --init --cap-add SYS_ADMIN --security-opt apparmor=unconfined --shm-size 1g
        --cap-add NET_ADMIN --cap-add SYS_NICE --device /dev/net/tun
    steps: *steps
