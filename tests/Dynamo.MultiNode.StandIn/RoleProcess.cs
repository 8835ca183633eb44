using System.Collections.Concurrent;
using System.Reflection;
using Akka.Remote.TestKit;
using Dynamo.Testing;
using Xunit;

namespace Akka.MultiNode.TestAdapter;

/// <summary>The process that runs one role of a spec.</summary>
internal static class RoleProcess
{
    public static RoleName Role { get; private set; } = null!;

    public static TestConductor Conductor { get; private set; } = null!;

    /// <summary>Starts a process for each role, and throws as soon as one fails.</summary>
    public static async Task RunAll(MethodInfo spec)
    {
        var (type, output) = (spec.ReflectedType!, new ConcurrentQueue<string>());
        var directory = Directory.CreateTempSubdirectory("dynamo-spec-").FullName;
        var conductor = new TestConductor(directory);
        string[] command =
        [
            "dotnet", "exec", "--depsfile", Path.ChangeExtension(type.Assembly.Location, "deps.json"),
            "--runtimeconfig", Path.ChangeExtension(type.Assembly.Location, "runtimeconfig.json"),
            typeof(RoleProcess).Assembly.Location, type.AssemblyQualifiedName!, spec.Name, directory,
        ];
        var running = ConfigOf(type).Roles.ToDictionary(
            static role => role,
            role => new LaunchedProcess([.. command, role.Name], line => output.Enqueue($"{role.Name}: {line}")));
        try
        {
            using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
            while (running.Count > 0 && await poll.WaitForNextTickAsync())
                foreach (var (role, process) in running.ToList()) await Check(role, process);
        }
        finally
        {
            foreach (var process in running.Values) process.Dispose();
            Directory.Delete(directory, recursive: true);
        }

        async Task Check(RoleName role, LaunchedProcess process)
        {
            var mustExit = conductor.HasSignalled(role, TestConductor.ExitRequested);
            if (!mustExit && !process.HasExited) return;
            if (!mustExit && await process.Exited != 0)
                Assert.Fail($"{role.Name} failed: {conductor.FailureOf(role)}\n{string.Join('\n', output)}");
            process.Dispose();
            running.Remove(role);
            if (mustExit) conductor.Signal(role, TestConductor.Killed);
        }
    }

    // As in the real kit, the type of a constructor's parameter determines the configuration.
    private static MultiNodeConfig ConfigOf(Type spec)
    {
        var parameter = spec.GetConstructors(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .SelectMany(static constructor => constructor.GetParameters())
            .FirstOrDefault(static candidate => candidate.ParameterType.IsSubclassOf(typeof(MultiNodeConfig)));
        return parameter is null
            ? ConfigOf(spec.BaseType!)
            : (MultiNodeConfig)Activator.CreateInstance(parameter.ParameterType)!;
    }

    private static async Task Main(string[] args)
    {
        (Conductor, Role) = (new TestConductor(args[2]), new RoleName(args[3]));
        var spec = (MultiNodeSpec)Activator.CreateInstance(Type.GetType(args[0], throwOnError: true)!)!;
        var exitCode = 0;
        try
        {
            if (spec.GetType().GetMethod(args[1])!.Invoke(spec, null) is Task task) await task;
        }
        catch (Exception failure)
        {
            Console.WriteLine(failure);
            Conductor.Signal(Role, TestConductor.Failed, $"{failure.GetBaseException()}");
            exitCode = 1;
        }

        spec.Dispose();
        Environment.Exit(exitCode);
    }
}
