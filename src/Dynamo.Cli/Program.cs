using Dynamo.Cli;
using Dynamo.Platform;

UnicodeConsole.Enable();
return await CommandLine.Run(args, Terminal.Standard());
