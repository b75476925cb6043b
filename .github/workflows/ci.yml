# This workflow passes actionlint, but has not run on GitHub yet.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * 6'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        # Changes run the second tier. Weekly and manual runs run the gate, on three machines, and the search.
        command: >-
          ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request')
          && '[".ci/run"]'
          || '[".ci/gate netns", ".ci/gate faults",
          ".ci/gate ci simulations seeds oracle differential planted-bugs tests", ".ci/search --minutes 240"]') }}
    container:
      image: node:26-bookworm
      # The tests create namespaces, mounts and loop devices. Overlay mounts cannot be stacked on the container's root.
      options: --privileged --init --shm-size 2g --volume /tmp --volume /var/tmp --volume /var/cache/systole-lab
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory '*'
      - run: ${{ matrix.command }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ strategy.job-index }}
          include-hidden-files: true
          path: |
            .ci/results
            sim-failures
            soak-logs
