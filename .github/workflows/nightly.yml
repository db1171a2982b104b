# Simulates new seeds in each profile with faults. The summary of a failed job has the commands that replay its failures.
name: Nightly

on:
  schedule:
    - cron: '23 22 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  sweep:
    name: ${{ matrix.profile }}
    # A sweep takes over 5,000 runner minutes, so only a repository that asks for it runs one every night.
    if: vars.NIGHTLY_SWEEP == 'true' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        profile:
          - swarm
          - stores
          - network
          - disk
          - process
          - membership
          - secure
          - fleet
          - partitions
          - jobs
          - nightly
          - frequent
          - periods
          - sole
          - duplicates
          - standbys
        include:
          # Its fire times are hours apart.
          - { profile: nightly, seconds: 1000 }
    runs-on: ubuntu-24.04
    # The most that a hosted runner allows. The sweep leaves time for the install, and for a last batch that hangs.
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm ci
      - run: .ci/sweep "$PROFILE" 330 --seconds "$FAULT_SECONDS"
        env:
          PROFILE: ${{ matrix.profile }}
          FAULT_SECONDS: ${{ matrix.seconds || 30 }}
