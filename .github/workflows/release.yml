# Publishes a release for a tag such as v0.1.0. A manual run only tests and builds. See docs/internals/design/build.md#publish-a-release.
name: release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  tests:
    uses: ./.github/workflows/tests.yml
    with: {all: true}

  names:
    runs-on: ubuntu-24.04
    outputs:
      version: ${{ steps.names.outputs.version }}
      image: ${{ steps.names.outputs.image }}
      charts: ${{ steps.names.outputs.charts }}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - id: names
        name: Derive the version and the addresses
        run: |
          version=$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml | head -1)
          if [[ $GITHUB_REF_TYPE == tag && $GITHUB_REF_NAME != "v$version" ]]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but Cargo.toml has the version $version."
            exit 1
          fi
          # Registries accept only lower-case names.
          {
            echo "version=$version"
            echo "image=ghcr.io/${GITHUB_REPOSITORY,,}"
            echo "charts=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
          } >>"$GITHUB_OUTPUT"

  build:
    needs: names
    strategy:
      fail-fast: false
      matrix:
        include:
          - {runner: ubuntu-24.04, target: x86_64-unknown-linux-musl}
          - {runner: ubuntu-24.04-arm, target: aarch64-unknown-linux-musl}
          - {runner: macos-15-intel, target: x86_64-apple-darwin}
          - {runner: macos-15, target: aarch64-apple-darwin}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 150
    env:
      RUSTUP_TOOLCHAIN: 1.100.1
      RELEASE_IMAGE: ${{ needs.names.outputs.image }}
      RELEASE_SOURCE: ${{ github.server_url }}/${{ github.repository }}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --target ${{ matrix.target }}
      - if: runner.os == 'Linux'
        run: sudo apt-get update && sudo apt-get install --yes musl-tools
      - if: runner.os == 'macOS'
        run: command -v gtar || brew install gnu-tar
      - run: deploy/packages/release
      - name: Start the packed program outside the checkout
        working-directory: ${{ runner.temp }}
        run: |
          tar -xzf "$GITHUB_WORKSPACE"/target/release-files/*.tar.gz --strip-components 1
          ./trefoil --version | grep "${GITHUB_SHA:0:12}"
          if [[ $RUNNER_OS == Linux ]]; then file trefoil | grep static; fi
          ./trefoil demo &
          trap 'kill $!' EXIT
          curl --fail --silent --retry 60 --retry-delay 1 --retry-all-errors http://127.0.0.1:3100/ready
          ./trefoil canary --for 10s
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.target }}
          path: target/release-files
          if-no-files-found: error

  publish:
    if: github.event_name == 'push'
    needs: [names, tests, build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      VERSION: ${{ needs.names.outputs.version }}
      IMAGE: ${{ needs.names.outputs.image }}
      CHARTS: ${{ needs.names.outputs.charts }}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/download-artifact@v7
        with: {path: built}
      - name: Collect the files under one list of checksums
        run: |
          mkdir files
          for folder in built/*; do
            (cd "$folder" && sha256sum --check SHA256SUMS && rm SHA256SUMS)
            mv "$folder"/* files
          done
          (cd files && sha256sum -- * >SHA256SUMS)
      - name: Log in to the registry
        run: |
          buildah login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
      - run: deploy/packages/publish files "$VERSION" "$IMAGE" "$CHARTS"
      - name: Create the release
        run: |
          gh release create "v$VERSION" files/* --verify-tag --title "Trefoil $VERSION" --notes-file - <<NOTES
          Read the [changelog]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/v$VERSION/CHANGELOG.md) before you upgrade.

              docker run --publish 127.0.0.1:3100:3100 --volume trefoil:/data $IMAGE:$VERSION
              helm install trefoil oci://$CHARTS/trefoil --version $VERSION
          NOTES
