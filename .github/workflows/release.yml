# This workflow has never run on GitHub. A tag publishes. A run by hand is a rehearsal, which checks everything and publishes nothing.
# npm trusts this file by its name (tools/dist/README.md).
name: Release

on:
  push:
    tags: ['v*']
  workflow_dispatch:

concurrency: release-${{ github.ref }}

permissions:
  contents: read

env:
  # The name on npm, such as @scope/chronik.
  NPM_PACKAGE: ${{ vars.NPM_PACKAGE }}
  # Trusted publishing needs 11.5.1 or later. It is pinned because tools/dist/publish/npm.sh reads its log.
  NPM_VERSION: 11.19.1

jobs:
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the report and the changelog name earlier commits
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - name: Check that the tag is the version
        if: github.event_name == 'push'
        run: |
          expected=v$(node -p 'require("./package.json").version')
          if [ "$GITHUB_REF_NAME" != "$expected" ]; then
            echo "::error::the tag is $GITHUB_REF_NAME, but package.json calls for $expected"
            exit 1
          fi
      - name: Check that the changelog and the report are of these sources
        run: npm run verify -- --check-release
      - name: Check that Node has every security fix, and that each platform's parts exist
        run: node tools/dist/check-parts.ts --node-downloads https://nodejs.org/dist

  settings:
    needs: version
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      actions: read
      contents: read
      packages: write
      pages: read
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - name: Check that the site can be deployed
        env:
          GH_TOKEN: ${{ github.token }}
        run: tools/dist/publish/github.sh check-pages
      - name: Check that the images can be pushed
        env:
          TOKEN: ${{ github.token }}
        run: tools/dist/publish/images.sh check

  ci:
    needs: settings
    uses: ./.github/workflows/ci.yml

  build:
    needs: ci
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: ./.github/actions/suite-tools
      - name: Build the artifacts
        shell: bash
        # A platform that is named is never skipped. An image's name must be in lower case, and an owner's need not be.
        run: |
          npm run dist -- --out release --image "ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/chronik" \
            --node-downloads https://nodejs.org/dist \
            --platform linux-x64 --platform linux-arm64 --platform darwin-arm64 --platform darwin-x64
      - run: node test/dist/run.ts --from release
      - run: npm run site -- --out .cache/pages
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: release
          overwrite: true
      - uses: actions/upload-pages-artifact@v4
        with:
          path: .cache/pages
          retention-days: 30 # as long as a run can be repeated

  archives:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - { platform: linux-x64, runner: ubuntu-24.04 }
          - { platform: linux-arm64, runner: ubuntu-24.04-arm }
          - { platform: darwin-arm64, runner: macos-15 }
          - { platform: darwin-x64, runner: macos-15-intel }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: release
      - name: Try the archive
        env:
          PLATFORM: ${{ matrix.platform }}
        run: sh test/dist/smoke.sh archive release/chronik-*-"$PLATFORM.tar.gz"

  npm-check:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: release
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm install --global "npm@$NPM_VERSION"
      - name: Check that npm would accept the package
        run: tools/dist/publish/npm.sh check

  draft:
    needs: [archives, npm-check]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: release
      - name: Check that the version is not released with other files
        run: tools/dist/publish/github.sh check
      - name: Upload the files to a draft
        if: github.event_name == 'push'
        run: tools/dist/publish/github.sh draft

  images:
    needs: draft
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: docker/setup-qemu-action@v4
      - uses: docker/setup-buildx-action@v4
      - name: Try the images
        run: tools/dist/publish/images.sh try
      # Every check has passed, and the publication begins. Each step skips what an earlier attempt has published.
      - name: Push the images
        if: github.event_name == 'push'
        env:
          TOKEN: ${{ github.token }}
        run: tools/dist/publish/images.sh push

  npm:
    needs: images
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: release
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm install --global "npm@$NPM_VERSION"
      - name: Publish to npm
        run: tools/dist/publish/npm.sh publish

  release:
    needs: npm
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: release
      - name: Publish the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: tools/dist/publish/github.sh publish

  site:
    needs: release
    # A release candidate does not replace the manual of the last release.
    if: github.event_name == 'push' && !contains(github.ref_name, '-')
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    steps:
      - id: pages
        uses: actions/deploy-pages@v5
