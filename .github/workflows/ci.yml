name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  # Together, the Linux jobs run the same checks as .ci/run.
  test:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: default
            os: ubuntu-latest
            command: .ci/as-root ./build.sh test
          - name: analyzers
            os: ubuntu-latest
            command: .ci/run format && dotnet build -c Release
          - name: simulation
            os: ubuntu-latest
            command: ./build.sh test --long --filter 'FullyQualifiedName~Dynamo.Simulation'
          - name: packages
            os: ubuntu-latest
            command: .ci/as-root ./build.sh test --long --filter 'FullyQualifiedName~Dynamo.Packages'
          - name: clusters
            os: ubuntu-latest
            command: >-
              RunAnalyzers=true .ci/as-root ./build.sh test --long
              --filter 'FullyQualifiedName!~Dynamo.Simulation&FullyQualifiedName!~Dynamo.Packages'
          - name: windows
            os: windows-latest
            command: .\build.cmd test --all
          - name: macos
            os: macos-latest
            command: ./build.sh test --all
    runs-on: ${{ matrix.os }}
    # Remove this once the tests have passed on Windows and macOS.
    continue-on-error: ${{ matrix.os != 'ubuntu-latest' }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with:
          # The whitespace check, the upgrade tests and the API comparison need the commits of releases.
          fetch-depth: 0
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - if: matrix.name == 'packages'
        uses: actions/cache@v4
        with:
          path: artifacts/releases
          key: releases-${{ hashFiles('tests/Dynamo.Packages.Tests/Release.cs') }}
      # The tests install their S3 server with micromamba.
      - if: matrix.os == 'ubuntu-latest'
        uses: mamba-org/setup-micromamba@v2
      - if: matrix.os == 'ubuntu-latest'
        run: sudo apt-get update && sudo apt-get install -y python3-boto3
      - run: ${{ matrix.command }}
        env:
          DYNAMO_FAIL_ON_SKIP: ${{ matrix.os == 'ubuntu-latest' && '1' || '0' }}
      - if: ${{ !cancelled() && matrix.name != 'analyzers' }}
        uses: actions/upload-artifact@v4
        with:
          name: test-results-${{ matrix.name }}
          path: artifacts/test
