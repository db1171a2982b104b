# GitHub disables a workflow with a schedule after 60 days without activity, for all of its events. So the workflows
# that pushes and pull requests start have none, and this one calls them.
name: Schedules

on:
  schedule:
    - cron: '17 3 * * 1'
    - cron: '41 5 * * *'

permissions:
  contents: read

jobs:
  # A called workflow sees the event of its caller, so this includes test:release.
  ci:
    if: github.event.schedule == '17 3 * * 1'
    uses: ./.github/workflows/ci.yml

  audit:
    if: github.event.schedule == '41 5 * * *'
    uses: ./.github/workflows/audit.yml
