using System.Diagnostics;
using Xunit;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Akka.MultiNode.TestAdapter;

public sealed class MultiNodeTestFramework(IMessageSink sink) : XunitTestFramework(sink);

/// <summary>A test whose method runs in one process per role.</summary>
[AttributeUsage(AttributeTargets.Method)]
[XunitTestCaseDiscoverer("Akka.MultiNode.TestAdapter.SpecDiscoverer", "Akka.MultiNode.TestAdapter")]
public sealed class MultiNodeFactAttribute : FactAttribute;

public sealed class SpecDiscoverer(IMessageSink sink) : FactDiscoverer(sink)
{
    protected override IXunitTestCase CreateTestCase(
        ITestFrameworkDiscoveryOptions discoveryOptions, ITestMethod testMethod, IAttributeInfo factAttribute) =>
        new SpecCase(DiagnosticMessageSink, testMethod);
}

public sealed class SpecCase : XunitTestCase
{
    // Each spec starts a whole cluster.
    private static readonly SemaphoreSlim OneAtATime = new(1);

    [Obsolete("For xUnit's deserializer only.")]
    public SpecCase()
    {
    }

    public SpecCase(IMessageSink sink, ITestMethod method)
        : base(sink, TestMethodDisplay.ClassAndMethod, TestMethodDisplayOptions.None, method)
    {
    }

    public override async Task<RunSummary> RunAsync(
        IMessageSink diagnosticMessageSink, IMessageBus messageBus, object[] constructorArguments,
        ExceptionAggregator aggregator, CancellationTokenSource cancellationTokenSource)
    {
        await OneAtATime.WaitAsync();
        var (test, clock) = (new XunitTest(this, DisplayName), Stopwatch.StartNew());
        messageBus.QueueMessage(new TestCaseStarting(this));
        messageBus.QueueMessage(new TestStarting(test));
        var failure = await Record.ExceptionAsync(() => RoleProcess.RunAll(Method.ToRuntimeMethod()));
        OneAtATime.Release();
        var (time, failed) = ((decimal)clock.Elapsed.TotalSeconds, failure is null ? 0 : 1);
        messageBus.QueueMessage(failure is null ? new TestPassed(test, time, "") : new TestFailed(test, time, "", failure));
        messageBus.QueueMessage(new TestFinished(test, time, ""));
        messageBus.QueueMessage(new TestCaseFinished(this, time, 1, failed, 0));
        return new RunSummary { Total = 1, Failed = failed, Time = time };
    }
}
