name: Release

# Tests a tagged commit and builds the files of its release as workflow artifacts. Publishing them is a manual step.
on:
  push:
    tags: ['v*']
  workflow_dispatch:

permissions:
  contents: read

jobs:
  version:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      version: ${{ steps.tag.outputs.version }}
    steps:
      - uses: actions/checkout@v4
      - name: Take the version from the tag
        id: tag
        run: |
          version=${GITHUB_REF#refs/tags/v}
          if ! grep -qF "<Version>$version</Version>" Directory.Build.props; then
            echo "::error::$GITHUB_REF must be a tag vVERSION, with the version in Directory.Build.props."
            exit 1
          fi
          echo "version=$version" >> "$GITHUB_OUTPUT"

  test:
    needs: version
    uses: ./.github/workflows/ci.yml

  platforms:
    needs: version
    uses: ./.github/workflows/platforms.yml

  archive:
    needs: [version, test, platforms]
    env:
      RELEASE: ${{ needs.version.outputs.version }}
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
      - run: .ci/smoke-test archive artifacts/*.tar.gz "$RELEASE"
      - uses: actions/upload-artifact@v4
        with:
          name: dynamo-${{ matrix.runtime }}
          path: artifacts/*.tar.gz
          if-no-files-found: error

  packages:
    needs: [version, test, platforms]
    env:
      RELEASE: ${{ needs.version.outputs.version }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - run: dotnet pack Packages.slnf -c Release -o artifacts -p:Version="$RELEASE"
      - run: dotnet pack src/Dynamo.Aspire -c Release -o artifacts -p:Version="$RELEASE" -p:BuildNode=false
      - name: Install and run the tool
        run: |
          dotnet tool install Dynamo.Cli --version "$RELEASE" --source artifacts --tool-path "$RUNNER_TEMP/tool"
          "$RUNNER_TEMP/tool/dynamo" doctor --reference > /dev/null
      - run: ./build.sh tarball
      - run: .ci/smoke-test archive artifacts/*.tar.gz "$RELEASE"
      - uses: actions/upload-artifact@v4
        with:
          name: dynamo-packages
          path: artifacts
          if-no-files-found: error

  image:
    needs: [version, test, platforms]
    env:
      RELEASE: ${{ needs.version.outputs.version }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: docker build -f config/Dockerfile -t "dynamo:$RELEASE" .
      - run: .ci/smoke-test image "dynamo:$RELEASE" "$RELEASE"
      - run: docker save -o dynamo-image.tar "dynamo:$RELEASE" && gzip dynamo-image.tar
      - uses: actions/upload-artifact@v4
        with:
          name: dynamo-image
          path: dynamo-image.tar.gz
          if-no-files-found: error
