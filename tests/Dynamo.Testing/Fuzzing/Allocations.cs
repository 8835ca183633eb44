namespace Dynamo.Testing;

/// <summary>Measures the allocations of code that may be running for the first time.</summary>
public static class Allocations
{
    /// <summary>Returns the bytes that an action allocates, and repeats it once if they reach the limit.</summary>
    /// <remarks>
    /// Static initializers and the runtime's own tables allocate on whichever thread first needs them, which depends on
    /// the other tests in the process. A repetition excludes those, but not what the input causes.
    /// </remarks>
    public static long Measure(long limit, Action action)
    {
        var allocated = Measure(action);
        return allocated < limit ? allocated : Measure(action);
    }

    private static long Measure(Action action)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        action();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }
}
