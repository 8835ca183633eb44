using Dynamo.Platform;

namespace Dynamo.Storage;

/// <summary>Watches the operator's key file, and keeps an open store's data key wrapped by the newest key.</summary>
/// <remarks>
/// The data key is in memory, so it is rewrapped even if the previous key is no longer listed. The store can thus
/// always be opened with the last valid content of the file.
/// </remarks>
internal sealed class KeyRotation : IDisposable
{
    private readonly ReloadableFile<OperatorKeys> _file;
    private readonly DataKey _key;
    private readonly string _path;
    private readonly Action<EncryptionEvent>? _log;
    private readonly Timer _timer;
    private readonly Lock _lock = new();
    private string? _lastError;
    private bool _isDisposed;

    /// <summary>Rewraps the key at once if necessary, and then whenever the file changes.</summary>
    public KeyRotation(ReloadableFile<OperatorKeys> file, DataKey key, SqliteOptions options)
    {
        _file = file;
        _key = key;
        _path = EncryptedFiles.In(options.Folder).Path;
        _log = options.EncryptionLog;
        Rewrap();
        _timer = new Timer(_ => Poll(), null, options.KeyPollInterval, options.KeyPollInterval);
    }

    /// <summary>Stops watching, and waits for a rewrap in progress.</summary>
    public void Dispose()
    {
        lock (_lock) _isDisposed = true;
        _timer.Dispose();
    }

    private void Poll()
    {
        // A disk that hangs must not tie up one more thread with every tick.
        if (!_lock.TryEnter()) return;
        try
        {
            if (_isDisposed) return;
            if (_file.Poll(out var error) && error is not null)
                Warn($"The encryption key file {_file.Path} {error}. Fix it before the node restarts.");
            Rewrap();
        }
        finally
        {
            _lock.Exit();
        }
    }

    private void Rewrap()
    {
        var keys = _file.Current;
        var previous = _key.Wrapped.KeyId;
        // After a failure the file may hold either form, so it is written even if the old key is the newest again.
        if (previous == keys.Newest.Id && _lastError is null) return;
        try
        {
            _key.Rewrap(keys, _path);
        }
        // .NET reports a file size limit (EFBIG) as an argument out of range.
        catch (Exception fault)
            when (fault is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException)
        {
            if (_lastError != fault.Message)
                Warn($"The data key in {_path} cannot be rewrapped, so keep key {previous} listed: {fault.Message}");
            _lastError = fault.Message;
            return;
        }

        _lastError = null;
        _log?.Invoke(new($"The data key in {_path} is now wrapped by key {keys.Newest.Id} instead of {previous}."));
        if (keys.All.All(key => key.Id != previous))
            Warn($"{keys.Path} no longer lists key {previous}, which earlier backups need.");
    }

    private void Warn(string message) => _log?.Invoke(new(message, IsWarning: true));
}
