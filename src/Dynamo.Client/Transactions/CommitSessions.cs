using System.Collections.Concurrent;
using System.Text;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The idempotency tokens of one call: a new one follows each attempt that was cancelled for good.</summary>
internal interface ICommitTokens : IDisposable
{
    /// <summary>Returns the token of the next attempt. The previous attempt must have been settled.</summary>
    TransactionToken Next();

    /// <summary>Records that the attempt has committed or was cancelled, so no copy of it can have an effect.</summary>
    void Settle();
}

/// <summary>A pool of sessions, each of which numbers its transactions consecutively. Thread-safe.</summary>
/// <remarks>A session reuses one transaction record, which saves consensus rounds and leaves fewer rows.</remarks>
internal sealed class CommitSessions(TimeProvider time)
{
    // The nodes finish the record of an idle session after three seconds, which aborts an attempt that overlaps it.
    private static readonly TimeSpan MaxIdle = TimeSpan.FromSeconds(2);

    // Tokens are scoped to a type. The most recently used session comes first, because its node still has it cached.
    private readonly ConcurrentDictionary<string, ConcurrentStack<Session>> _idle = new(StringComparer.Ordinal);

    /// <summary>Takes a session for the exclusive use of one call. Disposing it returns it to the pool.</summary>
    public ICommitTokens Rent(string type)
    {
        while (_idle.TryGetValue(type, out var idle) && idle.TryPop(out var session))
            if (time.GetElapsedTime(session.ReturnedAt) < MaxIdle) return session;
        return new Session(this, type, time);
    }

    private sealed class Session(CommitSessions pool, string type, TimeProvider time) : ICommitTokens
    {
        private readonly string _name = Guid.NewGuid().ToString("N");
        private long _sequence;
        private bool _isSettled;

        public long ReturnedAt { get; private set; }

        public TransactionToken Next()
        {
            _isSettled = false;
            return new TransactionToken(_name, ++_sequence);
        }

        public void Settle() => _isSettled = true;

        // A session with an unsettled attempt is dropped, because that attempt may still be running.
        public void Dispose()
        {
            ReturnedAt = time.GetTimestamp();
            if (_isSettled) pool._idle.GetOrAdd(type, static _ => new()).Push(this);
        }
    }
}

/// <summary>The tokens that are derived from a caller's token.</summary>
/// <remarks>
/// A conflict cancels a token for good, so each retry needs another. A repeated call derives the same series and gets
/// the same outcome for each, so it stops at the one that committed and never starts a further one.
/// </remarks>
internal sealed class DerivedTokens : ICommitTokens
{
    /// <summary>The longest token of a caller, in UTF-8 bytes. It leaves room for the number of a retry.</summary>
    public const int MaxBytes = 100;

    private readonly string _token;
    private int _attempts;

    /// <exception cref="ArgumentException">The token is empty, too long or contains a NUL character.</exception>
    public DerivedTokens(string token) =>
        _token = Encoding.UTF8.GetByteCount(token) is > 0 and <= MaxBytes && !token.Contains('\0') ? token
            : throw new ArgumentException($"A transaction's Token must have 1 to {MaxBytes} bytes, and no NUL.");

    public TransactionToken Next() => new(++_attempts == 1 ? _token : $"{_token}\0{_attempts}");

    public void Settle()
    {
        // Nothing is reused.
    }

    public void Dispose()
    {
        // Nothing is pooled.
    }
}
