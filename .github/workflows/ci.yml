# Runs the steps of .ci/run as parallel jobs. test/repo/rules/workflows.test.ts keeps the two lists equal.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    name: ${{ matrix.script }}${{ matrix.shard && format(' {0}', matrix.shard) }} on Node ${{ matrix.node }}
    strategy:
      fail-fast: false
      matrix:
        include:
          # The short gate.
          - { script: test, node: 20 }
          - { script: test, node: 22 }
          - { script: test, node: 24 }
          - { script: verify, node: 20 }
          # The slow suites.
          - { script: 'test:system', node: 20 }
          - { script: 'test:upgrade', node: 20 }
          - { script: 'test:deep', node: 20, shard: 1/6 }
          - { script: 'test:deep', node: 20, shard: 2/6 }
          - { script: 'test:deep', node: 20, shard: 3/6 }
          - { script: 'test:deep', node: 20, shard: 4/6 }
          - { script: 'test:deep', node: 20, shard: 5/6 }
          - { script: 'test:deep', node: 20, shard: 6/6 }
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # .ci/run and some tests need root, and Ubuntu's chromium is a snap.
    container:
      image: node:${{ matrix.node }}-bookworm
      # --init reaps orphans, which would otherwise look alive to a test that has killed them.
      # Tests create a process namespace and mount a small tmpfs. Both need SYS_ADMIN, and Docker's AppArmor profile denies mounts.
      options: --init --cap-add SYS_ADMIN --security-opt apparmor=unconfined --shm-size 1g
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build the released commits.
          fetch-depth: 0
          persist-credentials: false
      # Git refuses to read a repository of another user.
      - run: chown -R root:root "$GITHUB_WORKSPACE"
      # Node 20 and 22 come with npm 10, which does not know `allowScripts`.
      - run: npm install --global npm@11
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
