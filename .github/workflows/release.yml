# A pushed tag publishes its version. A run by hand is a rehearsal: it builds and checks the same things, and publishes nothing.
# docs/internals/releasing.md has the checklist.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']
  workflow_dispatch:

permissions:
  contents: read

env:
  REGISTRY: ${{ vars.CONTAINER_REGISTRY }}
  NPM_PACKAGE: ${{ vars.NPM_PACKAGE }}
  NPM_SDK_PACKAGE: ${{ vars.NPM_SDK_PACKAGE }}
  REPOSITORY_URL: ${{ github.server_url }}/${{ github.repository }}

defaults:
  run:
    shell: bash

jobs:
  plan:
    runs-on: ubuntu-24.04
    permissions:
      contents: read
      pages: read
    outputs:
      version: ${{ steps.version.outputs.version }}
      image: ${{ steps.names.outputs.image }}
      charts: ${{ steps.names.outputs.charts }}
      site: ${{ steps.pages.outputs.base_url }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Check the version
        id: version
        run: |
          tag="v$(node -p "require('./package.json').version")"
          if [[ $GITHUB_REF_TYPE == tag ]]; then tag=$GITHUB_REF_NAME; fi
          .ci/check-tag "$tag"
          echo "version=${tag#v}" >> "$GITHUB_OUTPUT"
      - name: Check that the commit is on main
        run: |
          if ! git merge-base --is-ancestor HEAD origin/main; then
            echo "$GITHUB_REF_NAME is not on main." >&2
            exit 1
          fi
      # A registry accepts only lower-case names.
      - name: Name the image and the chart
        id: names
        run: |
          : "${REGISTRY:?Set the repository variable CONTAINER_REGISTRY.}"
          echo "image=$REGISTRY/${GITHUB_REPOSITORY,,}" >> "$GITHUB_OUTPUT"
          echo "charts=$REGISTRY/${GITHUB_REPOSITORY_OWNER,,}/charts" >> "$GITHUB_OUTPUT"
      - uses: actions/configure-pages@v6
        id: pages

  audit:
    needs: plan
    uses: ./.github/workflows/audit.yml

  # For a tag and for a run by hand, this includes `npm run test:release`.
  ci:
    needs: plan
    uses: ./.github/workflows/ci.yml

  # Separate from publishing, so that no dependency runs in a job that has credentials.
  build:
    needs: plan
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: azure/setup-helm@v4
      - run: .ci/build-release
        env:
          IMAGE: ${{ needs.plan.outputs.image }}
          CHARTS: ${{ needs.plan.outputs.charts }}
          SITE_URL: ${{ needs.plan.outputs.site }}
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: dist/release/packages
          if-no-files-found: error
      - uses: actions/upload-artifact@v7
        with:
          name: chart
          path: dist/release/chart
          if-no-files-found: error
      - uses: actions/upload-pages-artifact@v5
        with:
          path: dist/release/site
          # The default of one day would not outlast a failed job that is repeated later.
          retention-days: 30

  # Each image is built and checked on its own kind of processor.
  build-image:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    env:
      ARCH: ${{ matrix.arch }}
      VERSION: ${{ needs.plan.outputs.version }}
      TAG: ${{ needs.plan.outputs.image }}:${{ needs.plan.outputs.version }}-${{ matrix.arch }}
      SITE_URL: ${{ needs.plan.outputs.site }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # With an attestation the image would be a list, which `docker manifest` cannot put into another.
      - run: >-
          docker build --platform "linux/$ARCH" --provenance=false --tag "$TAG"
          --label "org.opencontainers.image.source=$REPOSITORY_URL"
          --label "org.opencontainers.image.version=$VERSION"
          --label "org.opencontainers.image.documentation=$SITE_URL/operate/one-postgres.html#in-containers" .
      - run: .ci/check-image "$TAG" "$VERSION"
      - run: docker save --output "$ARCH.tar" "$TAG"
      - uses: actions/upload-artifact@v7
        with:
          name: image-${{ matrix.arch }}
          path: ${{ matrix.arch }}.tar
          if-no-files-found: error

  rehearse-npm:
    if: github.event_name != 'push'
    needs: build
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: actions/download-artifact@v8
        with:
          name: packages
      - run: for name in "$NPM_PACKAGE" "$NPM_SDK_PACKAGE"; do .ci/check-npm-name "$name" "$REPOSITORY_URL"; done
      - run: for tarball in latchkey latchkey-sdk; do .ci/publish-package "$tarball.tgz" --dry-run; done

  image:
    if: github.event_name == 'push'
    needs: [plan, ci, audit, build, build-image]
    runs-on: ubuntu-24.04
    permissions:
      packages: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: image-*
          merge-multiple: true
      - name: Push the images under one name
        run: |
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          for arch in amd64 arm64; do
            docker load --input "$arch.tar"
            docker push "$TAG-$arch"
          done
          docker manifest create "$TAG" "$TAG-amd64" "$TAG-arm64"
          docker manifest push "$TAG"
        env:
          TAG: ${{ needs.plan.outputs.image }}:${{ needs.plan.outputs.version }}
          TOKEN: ${{ github.token }}

  chart:
    if: github.event_name == 'push'
    needs: [plan, image]
    runs-on: ubuntu-24.04
    permissions:
      packages: write
    steps:
      - uses: azure/setup-helm@v4
      - uses: actions/download-artifact@v8
        with:
          name: chart
      - name: Push the chart
        run: |
          helm registry login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          helm push latchkey-*.tgz "oci://$CHARTS"
        env:
          CHARTS: ${{ needs.plan.outputs.charts }}
          TOKEN: ${{ github.token }}

  site:
    if: github.event_name == 'push'
    needs: chart
    runs-on: ubuntu-24.04
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - uses: actions/deploy-pages@v5
        id: deployment

  # Last, because npm never accepts a version twice, and so that its refusal blocks nothing. Each package has a job that can be repeated alone.
  npm:
    if: github.event_name == 'push'
    needs: site
    strategy:
      fail-fast: false
      matrix:
        tarball: [latchkey, latchkey-sdk]
    runs-on: ubuntu-24.04
    environment: npm
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: actions/download-artifact@v8
        with:
          name: packages
      # Trusted publishing: npm 11.5.1 or later exchanges the job's identity for a token.
      - run: .ci/publish-package "$TARBALL.tgz" --provenance
        env:
          TARBALL: ${{ matrix.tarball }}
