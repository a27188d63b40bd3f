# Runs .ci/run and the tests of Docker for pushes and pull requests, and for the workflow `release`. See docs/internals/design/build.md#publish-a-release.
name: tests

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: tests-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

jobs:
  all:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    # The scripts install Debian's packages as root. The tests make namespaces and mounts, and some leave processes for init to collect.
    container:
      image: rust:1.95.0-bookworm
      options: --privileged --init --shm-size 2g
    env:
      TREFOIL_CI_CACHE: /var/cache/trefoil-ci
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/setup-node@v5
        with: {node-version: 20, package-manager-cache: false}
      - name: Install what the scripts expect
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          rustup component add clippy rustfmt
          apt-get update
          apt-get install --yes --no-install-recommends man-db procps python3-dev python3-venv
      - uses: mamba-org/setup-micromamba@v2
        with: {init-shell: none}
      - uses: actions/cache@v4
        with:
          path: |
            /var/cache/trefoil-ci
            /usr/local/cargo/registry
          key: ci-${{ hashFiles('Cargo.lock', '.ci/*', '**/requirements.txt') }}
          restore-keys: ci-
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: logs
          path: |
            /var/cache/trefoil-ci/target/ci/*.log
            /var/cache/trefoil-ci/target/ci/*.xml

  docker:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      RUSTUP_TOOLCHAIN: 1.95.0
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: sudo apt-get update && sudo apt-get install --yes busybox-static python3-venv
      - run: cargo build --locked --bin trefoil
      - run: deploy/packages/release target/debug/trefoil
        env: {RELEASE_COMPRESSION: 1, DPKG_DEB_COMPRESSOR_TYPE: none}
      - run: sudo .ci/deploy docker
