# This workflow passes actionlint, but has never run.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        stages:
          - format simulation raft
          - tests
          - samples packages console site
          - deploy etcd archive
          - platforms
          - faults
          - api upgrade
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the last release and its samples come from the history
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - uses: mamba-org/setup-micromamba@v2
        if: contains(matrix.stages, 'archive')
      # Root installs packages, mounts file systems and creates network namespaces.
      - run: sudo env "PATH=$PATH" "DOTNET_ROOT=$DOTNET_ROOT" bash .ci/run --strict ${{ matrix.stages }}

  tests:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: dotnet build HarmonyDB.sln -c Release
      - run: dotnet test HarmonyDB.sln -c Release --no-build --maxcpucount:2

  nightly:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        stage: [audit, release, long-tests, long-simulation, long-faults, mutants, raft-mutants]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: sudo env "PATH=$PATH" "DOTNET_ROOT=$DOTNET_ROOT" bash .ci/run --strict ${{ matrix.stage }}
