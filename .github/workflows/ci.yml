# This workflow has never run on GitHub.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # The suites need Debian's packages, and root for their namespaces.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the suites build the released versions from the history
          persist-credentials: false
      - uses: ./.github/actions/suite-tools
      - run: bash .ci/run
