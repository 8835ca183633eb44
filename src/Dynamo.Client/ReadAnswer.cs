using System.Collections.Immutable;
using System.Runtime.ExceptionServices;
using System.Text;
using System.Text.Json.Serialization;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The result of a get: the key's value or siblings and its causal context, or a failure.</summary>
[JsonConverter(typeof(JsonViewConverter))]
public sealed class ReadAnswer : IJsonView
{
    private readonly ReadOnlyMemory<byte> _context;

    internal ReadAnswer(Key key, Outcome outcome, Value? merged = null)
    {
        Key = key;
        Outcome = outcome;
        (Siblings, _context) = outcome switch
        {
            Found found => (found.Siblings, found.Context),
            NotFound notFound => ([], notFound.Context),
            _ => (ImmutableArray<Sibling>.Empty, default),
        };
        Merged = merged;
    }

    /// <summary>The key.</summary>
    public Key Key { get; }

    /// <summary>The outcome: Found, NotFound or a failure.</summary>
    public Outcome Outcome { get; }

    /// <summary>The live versions, ordered by their dots; empty if the key was not found or the get failed.</summary>
    public ImmutableArray<Sibling> Siblings { get; }

    /// <summary>The value of the counter; null if the key holds no counter or the get failed.</summary>
    public Int128? Count => Counter.ValueOf(Siblings);

    /// <summary>Whether the get succeeded. A key that was not found counts as success.</summary>
    public bool IsSuccess => Outcome.IsSuccess;

    /// <summary>Whether no owner of the key was reachable, so that the result may be stale or wrongly empty.</summary>
    public bool IsWithoutOwners => Outcome is Found { IsWithoutOwners: true } or NotFound { IsWithoutOwners: true };

    /// <summary>The result of the bucket's <see cref="Resolver"/>; null if no siblings were merged.</summary>
    public Value? Merged { get; }

    /// <summary>The outcome of writing <see cref="Merged"/> back; null if no write-back was attempted.</summary>
    public Outcome? WrittenBack { get; init; }

    /// <summary>Whether the node reported that the key's bucket is consistent.</summary>
    internal bool IsConsistent => BucketTraits.Of(Outcome) is { IsConsistent: true };

    /// <summary>The exception from the bucket's <see cref="Resolver"/> in a multi-key get.</summary>
    internal Exception? MergeError { get; init; }

    /// <summary>The value, merged if there are several siblings; null if the key was not found.</summary>
    /// <remarks>In a result of <c>GetMany</c>, it rethrows any exception from the resolver.</remarks>
    /// <exception cref="InvalidOperationException">The get failed, or there are siblings and no resolver.</exception>
    public Value? Value => Succeeded().Merged ?? Siblings switch
    {
        [] => null,
        [var only] => only.Value,
        _ when MergeError is not null => Rethrow(MergeError),
        _ => throw new InvalidOperationException(
            $"{Key} has {Siblings.Length} siblings and its bucket has no resolver. Add one, or read Siblings."),
    };

    /// <summary><see cref="Value"/> decoded as UTF-8; null if the key was not found.</summary>
    public string? Text => Value is { } value ? Encoding.UTF8.GetString(value.Body.Span) : null;

    /// <summary>The causal context to pass with the next write, which then replaces all siblings read here.</summary>
    /// <exception cref="InvalidOperationException">
    /// The get failed. Returning an empty context instead would make the next write a blind one.
    /// </exception>
    public ReadOnlyMemory<byte> Context => WrittenBack is Stored stored ? stored.Context : Succeeded()._context;

    /// <inheritdoc/>
    public override string ToString() => $"{Key}: {Outcome.Message}";

    object IJsonView.ToJsonView() => new
    {
        Key,
        IsSuccess,
        Outcome = Outcome.GetType().Name,
        Outcome.Message,
        Value = Merged ?? (Siblings is [var only] ? only.Value : null),
        Siblings = Siblings.Select(static sibling => sibling.Value),
        Count,
        Context = IsSuccess ? Context.ToArray() : null,
    };

    private static Value? Rethrow(Exception error)
    {
        ExceptionDispatchInfo.Throw(error);
        return null;
    }

    private ReadAnswer Succeeded() =>
        IsSuccess ? this : throw new InvalidOperationException($"The get of {Key} failed. {Outcome.Message}");
}

/// <summary>The result of a put, delete or increment.</summary>
/// <param name="Key">The key.</param>
/// <param name="Outcome">The outcome: Stored, NotFound (nothing to delete) or a failure.</param>
[JsonConverter(typeof(JsonViewConverter))]
public sealed record WriteAnswer(Key Key, Outcome Outcome) : IJsonView
{
    /// <summary>Whether the write quorum acknowledged the write, or there was nothing to delete.</summary>
    public bool IsSuccess => Outcome.IsSuccess;

    /// <summary>Whether the write succeeded, or failed but may still have reached a replica.</summary>
    public bool MayTakeEffect =>
        IsSuccess || Outcome is TimedOut { MayTakeEffect: true } or Unavailable { MayTakeEffect: true };

    /// <summary>The live versions after the write; empty unless <see cref="PutOptions.ReturnBody"/> was set.</summary>
    public ImmutableArray<Sibling> Siblings => Outcome is Stored stored ? stored.Siblings : [];

    /// <summary>The counter's new value; null unless <see cref="PutOptions.ReturnBody"/> is set.</summary>
    public Int128? Count => Counter.ValueOf(Siblings);

    /// <summary>The causal context for this writer's next write of the key.</summary>
    /// <remarks>It covers this write, the context passed with it, and any returned <see cref="Siblings"/>.</remarks>
    /// <exception cref="InvalidOperationException">The write failed.</exception>
    public ReadOnlyMemory<byte> Context => Outcome switch
    {
        Stored stored => stored.Context,
        NotFound notFound => notFound.Context,
        _ => throw new InvalidOperationException($"The write of {Key} failed. {Outcome.Message}"),
    };

    /// <summary>The exception from the application's serializer or index selector in a multi-key write.</summary>
    internal Exception? Cause { get; init; }

    object IJsonView.ToJsonView() => new
    {
        Key,
        IsSuccess,
        MayTakeEffect,
        Outcome = Outcome.GetType().Name,
        Outcome.Message,
        Siblings = Siblings.Select(static sibling => sibling.Value),
        Count,
        Context = Outcome is Stored or NotFound ? Context.ToArray() : null,
    };

    // The generated method would read Context, which throws after a failure.
    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append("Key = ").Append(Key).Append(", Outcome = ").Append(Outcome);
        return true;
    }
}
