# Looks for known vulnerabilities in what the packages ship. `npm audit --omit=dev` alone misses the bundled libraries.
name: Audit

on:
  pull_request:
    paths: [package-lock.json, .github/workflows/audit.yml]
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  scan:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
        with:
          environment-name: audit
          create-args: --channel conda-forge osv-scanner=2.2.2
      - run: npm ci
      - run: npm run pack
      - name: Scan the libraries in the bundles of the server, the dashboard, the CLI and the SDK
        run: micromamba run --name audit osv-scanner scan source --lockfile dist/sbom.cdx.json
      - name: Scan the libraries that npm installs
        if: ${{ !cancelled() }}
        run: npm audit --omit=dev
