using System.Diagnostics;
using System.Runtime.InteropServices;
using Dynamo.Actors;
using Dynamo.Http;
using Dynamo.Node;
using Dynamo.Storage;
using Dynamo.Telemetry;

const int clean = 0, failed = 1, wrongConfig = 2, portInUse = 3, folderUnusable = 4;

// Registered first, so that a signal during a slow start stops the node as cleanly as a later one.
var stop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
var stoppedAt = 0L;
var oneKeystroke = TimeSpan.FromSeconds(1);
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);

if (CommandLine.Parse(args, out var error) is not { } command) return Refuse(wrongConfig, error);
if (command.Help) return Say(CommandLine.HelpText);
if (command.Reference) return Say(NodeConfig.Reference.TrimEnd());
if (command is { Config: null, Assignments.Count: 0 }) return Refuse(wrongConfig, CommandLine.FirstSteps);
try
{
    var config = NodeConfig.Load(command.Config, command.Assignments);
    var (self, founding) = (config.Node.Self, config.Node.Founding);
    if (command.Check)
        return Say(command.Json
            ? CheckReport.Of(config)
            : $"The configuration is good: {self} of {founding.Members.Length}, cluster {founding.ClusterId}.");
    // Before the data directory is touched.
    if (config.Storage is not null) SqliteLibrary.Load();
    await using var node = await HostedNode.StartAsync(config);
    Say($"{self} listening on {node.Url} ({node.Actors.Address})");
    if (await Task.WhenAny(stop.Task, node.Ended) == node.Ended) await node.Ended;
    await node.Drain();
    return stop.Task.IsCompleted ? clean : Refuse(failed, "The actor system has ended by itself.");
}
catch (Exception fault) when (CodeOf(fault) is not failed)
{
    return Refuse(CodeOf(fault), fault.Message);
}

void Stop(PosixSignalContext context)
{
    // Not the default, which would end the process at once; but who asks again, and not by the same keystroke, wants just that.
    if (stoppedAt == 0) stoppedAt = Stopwatch.GetTimestamp();
    context.Cancel = Stopwatch.GetElapsedTime(stoppedAt) < oneKeystroke;
    stop.TrySetResult();
}

static int CodeOf(Exception fault) => fault switch
{
    ConfigException => wrongConfig,
    PortException or HttpStartException => portInUse,
    StorageOpenException or DynamoStartException or IOException or UnauthorizedAccessException => folderUnusable,
    _ => failed,
};

static int End(TextWriter to, int code, string sentence)
{
    to.WriteLine(sentence);
    return code;
}

static int Refuse(int code, string sentence) => End(Console.Error, code, sentence);

static int Say(string sentence) => End(Console.Out, clean, sentence);
