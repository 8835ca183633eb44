#!/usr/bin/env bash
# Starts tools/Dynamo.Build, the build tool; ./build.sh --help lists its commands.
# The tool itself is built first, which can take a while, so print a message right away.
if [ "$1" = up ]; then echo "Building. The first build takes about two minutes on two cores." >&2; fi
exec dotnet run --property:RunAnalyzers=false --project "$(dirname "${BASH_SOURCE[0]}")/tools/Dynamo.Build" -- "$@"
