# Every push runs `npm test` and `npm start` on each supported system.
# The jobs of test/jobs.cjs run side by side every night, and on demand.
name: Test

on:
  push:
  pull_request:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  quick:
    name: ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-latest, windows-latest]
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - run: npm ci
      - run: npm start
      - run: npm test
        if: ${{ !cancelled() }}

  table:
    name: Read the table of jobs
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      jobs: ${{ steps.read.outputs.jobs }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: read
        run: |
          jobs=$(node .ci/jobs.cjs matrix)
          echo "jobs=$jobs" >>"$GITHUB_OUTPUT"

  job:
    name: ${{ matrix.job }}
    needs: table
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.timeout }}
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.table.outputs.jobs) }}
    # .ci/run needs Debian and root, and the tests make network namespaces. --init reaps the processes that they kill.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # git refuses a clone that belongs to another user.
      - run: chown -R root:root .
      - run: .ci/run "$JOB"
        env:
          JOB: ${{ matrix.job }}
