name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  checks:
    runs-on: ubuntu-latest
    # The script installs its tools with apt-get, which needs root and Debian's Chromium.
    container: rust:1
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: .ci/run
