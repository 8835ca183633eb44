using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Serialization;
using Dynamo.Actors;
using Dynamo.Http;
using Dynamo.Platform;

namespace Dynamo.Node;

/// <summary>The Unix socket behind <c>--reload</c>. Unlike a signal, it returns the result of the reload.</summary>
/// <remarks>Each connection causes a reload, and receives the <see cref="ReloadResult"/> as JSON.</remarks>
internal static partial class ReloadSocket
{
    private const string Variable = "DYNAMO_RELOAD_SOCKET";
    private const int Reloaded = 0, NoResponse = 1, NotInEffect = 2;

    private static string? Path => Environment.GetEnvironmentVariable(Variable) is [_, ..] path ? path : null;

    /// <summary>Serves the socket until it is disposed. Returns null if the environment names none.</summary>
    /// <exception cref="ConfigException">The socket cannot be created.</exception>
    public static IDisposable? Listen(Func<Task<ReloadResult>> reload)
    {
        if (Path is not { } path || OperatingSystem.IsWindows()) return null;
        var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            // A killed node leaves its socket behind.
            if (FileStatus.Of(path) is { IsSocket: true }) File.Delete(path);
            listener.Bind(new UnixDomainSocketEndPoint(path));
            File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
            listener.Listen();
        }
        catch (Exception error) when (IsFailure(error))
        {
            listener.Dispose();
            throw new ConfigException(
                [$"{Variable} is {path}; it must be an unused name in a writable directory. {error.Message}"]);
        }

        _ = Serve(listener, reload);
        return listener;
    }

    /// <summary>Reloads the running node, prints its result, and returns the exit code.</summary>
    /// <exception cref="ConfigException">The command's configuration is invalid in this environment.</exception>
    public static int Request(CommandLine command)
    {
        var path = Path ?? throw new ConfigException(
            [$"--reload needs the variable {Variable}, as in config/dynamo.service. Or run 'dynamo reload'."]);
        ReloadResult result;
        try
        {
            using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            socket.Connect(new UnixDomainSocketEndPoint(path));
            using var response = new NetworkStream(socket);
            result = JsonSerializer.Deserialize(response, ResultJson.Default.ReloadResult)!;
        }
        catch (Exception error) when (IsFailure(error) || error is JsonException)
        {
            return Fail(NoResponse, $"No node responds at {path}. It must run as this user, with {Variable} set.");
        }

        if (result.Error is { } rejection)
            return Fail(NotInEffect, $"{rejection} The node sees only the variables with which it was started.");
        Console.WriteLine(result.Applied.Count > 0
            ? $"Applied {string.Join(", ", result.Applied)}."
            : "The node has found no change of a reloadable setting.");
        if (result.RestartRequired.Count > 0)
            Console.WriteLine($"A restart is required for {string.Join(", ", result.RestartRequired)}.");
        foreach (var warning in result.Warnings) Console.WriteLine(warning);
        return command.Config is not null && Outdated(command, result) is [_, ..] settings
            ? Fail(NotInEffect, $"The node has another value of {string.Join(", ", settings)}, because it was started "
                + "with other variables or -D options. Restart it.")
            : Reloaded;
    }

    // A secret that was replaced in the environment file is no error to the node, which keeps accepting the old one.
    private static List<string> Outdated(CommandLine command, ReloadResult result) =>
    [
        .. from setting in new RunningConfig(NodeConfig.Load(command.Config, command.Assignments)).Shared
           where result.Settings.GetValueOrDefault(setting.Key, setting.Value) != setting.Value
               && !result.RestartRequired.Any(path => path.StartsWith(setting.Key, StringComparison.Ordinal))
           select setting.Key,
    ];

    private static async Task Serve(Socket listener, Func<Task<ReloadResult>> reload)
    {
        while (true)
        {
            try
            {
                using var client = await listener.AcceptAsync().ConfigureAwait(false);
                var result = await reload().ConfigureAwait(false);
                await client.SendAsync(JsonSerializer.SerializeToUtf8Bytes(result, ResultJson.Default.ReloadResult))
                    .ConfigureAwait(false);
            }
            catch (ObjectDisposedException)
            {
                return;
            }
            catch (Exception error) when (IsFailure(error))
            {
                // The client has left, or the process is out of file descriptors.
                await Task.Delay(TimeSpan.FromMilliseconds(100), TimeProvider.System).ConfigureAwait(false);
            }
        }
    }

    private static bool IsFailure(Exception error) =>
        error is SocketException or IOException or UnauthorizedAccessException or ArgumentException;

    private static int Fail(int code, string message)
    {
        Console.Error.WriteLine(message);
        return code;
    }

    [JsonSerializable(typeof(ReloadResult))]
    private sealed partial class ResultJson : JsonSerializerContext;
}
