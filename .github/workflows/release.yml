name: Release

# Builds the files of a release as workflow artifacts. Publishing them is a manual step.
on:
  push:
    tags: ['v*']
  workflow_dispatch:

permissions:
  contents: read

jobs:
  archive:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runtime: linux-x64, os: ubuntu-latest }
          - { runtime: linux-arm64, os: ubuntu-24.04-arm }
          - { runtime: osx-arm64, os: macos-latest }
          - { runtime: win-x64, os: windows-latest }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - run: dotnet run -c Release --project tools/Dynamo.Build -- tarball --runtime ${{ matrix.runtime }}
      - name: Check that both programs start
        run: |
          tar -xzf artifacts/*.tar.gz
          dynamo-*/lib/dynamo doctor --reference > /dev/null
      - uses: actions/upload-artifact@v4
        with:
          name: dynamo-${{ matrix.runtime }}
          path: artifacts/*.tar.gz
          if-no-files-found: error

  packages:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - run: dotnet pack Packages.slnf -c Release -o artifacts
      - run: ./build.sh tarball
      - uses: actions/upload-artifact@v4
        with:
          name: dynamo-packages
          path: artifacts
          if-no-files-found: error

  image:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: docker build -f config/Dockerfile -t dynamo .
      - run: docker save dynamo | gzip > dynamo-image.tar.gz
      - uses: actions/upload-artifact@v4
        with:
          name: dynamo-image
          path: dynamo-image.tar.gz
          if-no-files-found: error
