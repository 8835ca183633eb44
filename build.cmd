@echo off
rem Starts tools/Dynamo.Build, the build tool; build.cmd --help lists its commands.
rem The tool itself is built first, which can take a while, so print a message right away.
if "%~1"=="up" echo Building. The first build takes about a minute on two cores. 1>&2
dotnet run --property:RunAnalyzers=false --project "%~dp0tools\Dynamo.Build" -- %*
exit /b %ERRORLEVEL%
