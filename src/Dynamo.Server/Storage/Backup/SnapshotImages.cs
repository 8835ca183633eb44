using System.Collections.Concurrent;
using Dynamo.Core.Restoring;

namespace Dynamo.Storage;

/// <summary>The images that a node keeps open for snapshots of its cluster, by snapshot id. Thread-safe.</summary>
/// <remarks>An open image makes the write-ahead log grow, so one that its client has abandoned is closed.</remarks>
/// <param name="folder">The data directory of an open SQLite store.</param>
/// <param name="runtime">"akka" or "embedded".</param>
/// <param name="idleTimeout">The time after which an image that is not used is closed.</param>
internal sealed class SnapshotImages(string folder, string runtime, TimeSpan idleTimeout) : IDisposable
{
    private readonly ConcurrentDictionary<string, Image> _images = new(StringComparer.Ordinal);

    public bool AreOpen => !_images.IsEmpty;

    /// <summary>Opens an image, and suspends the redo log until it is sealed or closed.</summary>
    /// <exception cref="StoreFailedException">The store cannot be flushed or read.</exception>
    public void Open(string id, BackupMark mark)
    {
        var key = OpenStores.KeyOf(folder);
        var database = EncryptedFiles.In(folder).DatabaseFor(key);
        var resumeRedoLog = OpenStores.SuspendRedoLog(database);
        Image image;
        try
        {
            image = new Image(
                new StoreImage(database, mark, runtime, key), resumeRedoLog, idleTimeout,
                closed => _images.TryRemove(KeyValuePair.Create(id, closed)));
        }
        catch
        {
            resumeRedoLog();
            throw;
        }

        if (_images.TryAdd(id, image)) image.KeepAlive();
        else image.Dispose();
    }

    /// <summary>Returns an open image and restarts its idle timeout, or returns null.</summary>
    /// <exception cref="StoreFailedException">The log is filling the disk, so the image has been closed.</exception>
    public ISnapshotImage? Find(string id)
    {
        if (_images.TryGetValue(id, out var image)) image.KeepAlive();

        // A client whose download has stalled still renews the image.
        image?.MeasureLogPressure();
        return image;
    }

    public void Dispose()
    {
        foreach (var image in _images.Values) image.Dispose();
    }

    private sealed class Image(StoreImage image, Action resumeRedoLog, TimeSpan idleTimeout, Action<Image> onClosed)
        : ISnapshotImage
    {
        private readonly Lock _lock = new();
        private Timer? _timer;
        private Phase _phase;

        private enum Phase { Growing, Sealed, Closed }

        public void KeepAlive()
        {
            lock (_lock)
            {
                if (_phase == Phase.Closed) return;
                _timer ??= new Timer(_ => Dispose());
                _timer.Change(idleTimeout, Timeout.InfiniteTimeSpan);
            }
        }

        public double MeasureLogPressure()
        {
            try
            {
                return image.MeasureLogPressure();
            }
            catch (StoreFailedException)
            {
                // The image outlives its readers, and would keep the log growing.
                Dispose();
                throw;
            }
        }

        public void Extend()
        {
            lock (_lock)
            {
                if (_phase != Phase.Growing) throw new StoreFailedException("The snapshot's image is already sealed.");
                image.Extend();
            }
        }

        public void Seal()
        {
            lock (_lock)
            {
                if (_phase != Phase.Growing) return;
                _phase = Phase.Sealed;
                resumeRedoLog();
            }
        }

        public IStoreImage OpenReader()
        {
            Seal();
            return new Reader(this, image);
        }

        public void Read(long at, Span<byte> into)
        {
            KeepAlive();
            lock (_lock)
            {
                if (_phase == Phase.Closed) throw new StoreFailedException("The snapshot's image has been closed.");
                image.Read(at, into.Length).Span.CopyTo(into);
            }
        }

        public void Dispose()
        {
            Seal();
            lock (_lock)
            {
                if (_phase == Phase.Closed) return;
                _phase = Phase.Closed;
                _timer?.Dispose();
                image.Dispose();
            }

            onClosed(this);
        }
    }

    // It has its own buffer, because a retried download can overlap the one that it replaces.
    private sealed class Reader(Image source, StoreImage description) : IStoreImage, IEncryptedImage, ILiveImage
    {
        private byte[] _buffer = [];

        public BackupMark Mark => description.Mark;

        public string Runtime => description.Runtime;

        public long Bytes => description.Bytes;

        public string? WrappedKey => description.WrappedKey;

        public ReadOnlyMemory<byte> Read(long at, int count)
        {
            if (_buffer.Length < count) _buffer = new byte[count];
            source.Read(at, _buffer.AsSpan(0, count));
            return _buffer.AsMemory(0, count);
        }

        public double MeasureLogPressure() => source.MeasureLogPressure();

        public void Dispose() => _buffer = [];
    }
}
