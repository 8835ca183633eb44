using System.Security.Cryptography;

namespace Dynamo.Storage.Tests;

/// <summary>An operator's key file in a temporary directory.</summary>
internal sealed class KeyFile : IDisposable
{
    private readonly TempFolder _folder = new();

    public KeyFile(params string[] keys) => Write(keys);

    /// <summary>The operator's key of every encrypted <see cref="TempFolder"/>.</summary>
    public static string Shared { get; } = NewKey();

    /// <summary>The data key of every encrypted <see cref="TempFolder"/>, so that they can exchange files.</summary>
    public static DataKey SharedDataKey { get; } = Wrap(Shared);

    public string Path => System.IO.Path.Combine(_folder.Path, "keys");

    public static string NewKey() => RandomNumberGenerator.GetHexString(64, lowercase: true);

    public static string IdOf(string key) =>
        Convert.ToHexStringLower(SHA256.HashData(System.Text.Encoding.ASCII.GetBytes(key)))[..16];

    public void Write(params string[] keys)
    {
        File.WriteAllLines(Path + ".new", keys);
        File.Move(Path + ".new", Path, overwrite: true);
    }

    public void Dispose() => _folder.Dispose();

    private static DataKey Wrap(string key)
    {
        using var file = new KeyFile(key);
        return DataKey.Generate(OperatorKeys.Read(file.Path)!);
    }
}
