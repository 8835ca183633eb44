using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Serialization;
using Akka.Actor;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The response to a <see cref="DynamoCommand"/>.</summary>
/// <param name="Command">The command: the same object within one process, a copy over Akka.Remote.</param>
/// <param name="Outcome">The result: Found, NotFound, Stored, Committed, KeySnapshot or a failure.</param>
[JsonConverter(typeof(JsonViewConverter))]
public sealed record DynamoReply(DynamoCommand Command, Outcome Outcome) : INoSerializationVerificationNeeded, IJsonView
{
    /// <summary>The command's <see cref="DynamoCommand.Tag"/>.</summary>
    public object? Tag => Command.Tag;

    /// <summary>Whether the command succeeded. A key that was not found counts as success.</summary>
    public bool IsSuccess => Outcome.IsSuccess;

    /// <summary>Whether a write was acknowledged, or failed but may still have reached a replica.</summary>
    public bool MayTakeEffect =>
        Outcome is Stored or Committed or TimedOut { MayTakeEffect: true } or Unavailable { MayTakeEffect: true };

    /// <summary>The live versions that a read, or a write with <see cref="PutOptions.ReturnBody"/>, returned.</summary>
    public ImmutableArray<Sibling> Siblings => Outcome switch
    {
        Found found => found.Siblings,
        Stored stored => stored.Siblings,
        _ => [],
    };

    /// <summary>The merge function that <see cref="Value"/> applies to siblings.</summary>
    /// <remarks>
    /// <c>DynamoClient.Actor</c> sets it from the client's options. For a reply from a node, use
    /// <c>reply with { Resolver = merge }</c>. It runs whenever <see cref="Value"/> or <see cref="Text"/> is read, on
    /// the calling thread, so a slow or failing merge function cannot affect the client's other requests.
    /// </remarks>
    public Resolver? Resolver { get; init; }

    /// <summary>The <c>IValueFormat</c> of the client that has replied; null for the default one, or a node.</summary>
    internal object? Format { get; init; }

    /// <summary>The value, merged if there are several siblings; null if the reply contains none.</summary>
    /// <exception cref="InvalidOperationException">
    /// The command failed, its body was too large for the reply, or there are several siblings and no
    /// <see cref="Resolver"/>.
    /// </exception>
    public Value? Value => Siblings switch
    {
        [] when IsBodyOmitted => throw new InvalidOperationException(
            $"{Command.Key} was written, but its body is too large for an Akka.Remote frame. Read it with "
            + "DynamoClient."),
        [] => IsSuccess ? null : throw Failure(),
        [var only] => only.Value,
        var siblings when Resolver is { } merge => merge(Command.Key, siblings),
        var siblings => throw new InvalidOperationException(
            $"{Command.Key} has {siblings.Length} siblings and no merge function. Set a Resolver, or read Siblings."),
    };

    /// <summary><see cref="Value"/> decoded as UTF-8; null if the reply contains no value.</summary>
    /// <inheritdoc cref="Value" path="/exception"/>
    public string? Text => Value is { } value ? Encoding.UTF8.GetString(value.Body.Span) : null;

    /// <summary>The value of a counter; null if the reply contains no counter.</summary>
    public Int128? Count => Counter.ValueOf(Siblings);

    /// <summary>The causal context to pass with the next write of this key.</summary>
    /// <exception cref="InvalidOperationException">
    /// The command failed. Returning an empty context instead would make the next write a blind one.
    /// </exception>
    public ReadOnlyMemory<byte> Context => Outcome switch
    {
        Found found => found.Context,
        NotFound notFound => notFound.Context,
        Stored stored => stored.Context,
        Committed or KeySnapshot => throw new InvalidOperationException("Each key has its own context in the Outcome."),
        _ => throw Failure(),
    };

    // A put that is stored has a context, unless the serializer has dropped that along with the body.
    private bool IsBodyOmitted => Outcome is Stored { Context.IsEmpty: true }
        && Command is Put { Options.ReturnBody: true } or Put { Rejection: not null };

    // Omits the tag, which may be any object, and does not run the merge function, which may throw.
    object IJsonView.ToJsonView() => new
    {
        Command = Command.GetType().Name,
        Command.Key,
        IsSuccess,
        MayTakeEffect,
        Outcome = Outcome.GetType().Name,
        Outcome.Message,
        Siblings = Siblings.Select(static sibling => sibling.Value),
        Count,
        Context = Outcome is Found or NotFound or Stored ? Context.ToArray() : null,
    };

    // The generated method would read the properties that throw, and Akka logs messages with ToString.
    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append("Command = ").Append(Command).Append(", Outcome = ").Append(Outcome);
        return true;
    }

    private InvalidOperationException Failure() =>
        new($"{Command.GetType().Name} of {Command.Key} failed. {Outcome.Message}");
}

/// <summary>An application's function that merges the siblings of a key into one value.</summary>
/// <remarks>
/// It must be commutative and idempotent, because other clients may merge the same siblings concurrently: neither the
/// order of the siblings nor merging the result with one of them again may change the result. It runs on a thread pool
/// thread, and its exceptions propagate to the caller that awaits the read.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 4.4.
/// </remarks>
/// <param name="key">The key.</param>
/// <param name="siblings">Two or more live versions, ordered by their dots.</param>
/// <returns>The merged value.</returns>
public delegate Value Resolver(Key key, ImmutableArray<Sibling> siblings);
