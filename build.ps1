# Starts tools/Dynamo.Build, the build tool; ./build.ps1 --help lists its commands.
# The tool itself is built first, which can take a while, so print a message right away.
if ($args[0] -eq 'up') { [Console]::Error.WriteLine('Building what has changed; the first time takes a minute or more.') }
dotnet run --property:RunAnalyzers=false --project (Join-Path $PSScriptRoot tools/Dynamo.Build) -- @args
exit $LASTEXITCODE
