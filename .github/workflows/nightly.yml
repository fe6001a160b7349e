# This workflow has never run on GitHub.
name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  verify:
    strategy:
      fail-fast: false
      matrix:
        # A job may take six hours at most, so four share the rotation.
        tier: ['', --rotation --share 1/4, --rotation --share 2/4, --rotation --share 3/4, --rotation --share 4/4]
    runs-on: ubuntu-24.04
    timeout-minutes: 330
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
      # The seed follows the date, so each night searches new seeds, also while main rests.
      - run: npm run verify -- --nightly ${{ matrix.tier }}
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: verify-report-${{ strategy.job-index }}
          path: verify-report.md
