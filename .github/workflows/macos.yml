# This workflow has never run on GitHub, and neither command has ever run on a Mac.
name: macOS

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  checkout:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # tests build the released versions from the history
          persist-credentials: false
      # Nothing else is installed, because `npm start` must do that.
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - name: Run npm start, and write and read records
        run: sh test/dist/smoke.sh checkout
      - if: ${{ !cancelled() }}
        run: npm test
