# Starts tools/Dynamo.Build, the build tool; ./build.ps1 --help lists its commands.
# The tool itself is built first, which can take a while, so print a message right away.
if ($args[0] -eq 'up') { [Console]::Error.WriteLine('Building. The first build takes about a minute on two cores.') }
# PowerShell passes a,b to a script as an array, which would become two arguments.
$words = @(foreach ($word in $args) { if ($word -is [array]) { $word -join ',' } else { $word } })
dotnet run --property:RunAnalyzers=false --project (Join-Path $PSScriptRoot tools/Dynamo.Build) -- @words
exit $LASTEXITCODE
