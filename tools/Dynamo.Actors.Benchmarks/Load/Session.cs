using Dynamo.Testing.Load;

namespace Dynamo.Actors.Benchmarks.Load;

/// <summary>Runs many loads in one process, so that its connections stay open and its code stays optimized.</summary>
internal static class Session
{
    /// <summary>Runs a load and prints its report for each line of options on standard input.</summary>
    /// <returns>The exit code, once the input has ended.</returns>
    public static async Task<int> Serve(Func<Arguments, Task<LoadReport>> load)
    {
        while (await Console.In.ReadLineAsync() is { } line)
            Console.WriteLine((await load(new Arguments(line.Split(' ')))).ToJson());
        return 0;
    }
}
