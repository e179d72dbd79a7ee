name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  checks:
    runs-on: ubuntu-latest
    # The scripts install their tools with apt-get, which needs root and Debian's Chromium.
    # The version is fixed, since each new Clippy has new warnings.
    container: rust:1.100
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup component add clippy rustfmt
      - uses: actions/setup-node@v6
        with: { node-version: 26 }
      - run: .ci/run

  readme:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: macos-latest, rust: stable }
          - { os: windows-latest, rust: stable }
          # The `rust-version` of Cargo.toml.
          - { os: ubuntu-latest, rust: "1.100" }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    env:
      RUSTUP_TOOLCHAIN: ${{ matrix.rust }}
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install ${{ matrix.rust }} --profile minimal --no-self-update
      - run: cargo test --locked --features cli --no-fail-fast

  deep:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    container: rust:1.100
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        # The seed 0 has the recorded figures. The other seed has new clusters and schedules.
        seed: ["0", "${{ github.run_number }}"]
    env:
      META0_SEED: ${{ matrix.seed }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v6
        with: { node-version: 26 }
      - run: .ci/deep

  search:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    container: rust:1.100
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v7
      - run: .ci/search
