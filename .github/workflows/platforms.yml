name: Platforms

# These checks download Aspire, Wine and Kubernetes, so they are not part of the CI workflow.
on:
  push:
    branches: [main]
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  check:
    name: ${{ matrix.check }}
    strategy:
      fail-fast: false
      matrix:
        check: [aspire, windows, kubernetes]
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - if: matrix.check == 'kubernetes'
        uses: mamba-org/setup-micromamba@v2
      - run: .ci/as-root ./build.sh platforms ${{ matrix.check }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: platform-logs-${{ matrix.check }}
          path: |
            artifacts/platforms/**/*.log
            artifacts/kubernetes/logs
