using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>A map in a cluster: registers, flags, counters, sets and further maps by name.</summary>
/// <remarks>
/// Two who change different fields do not meet, nor do two who add to one set or count on one counter. Of two values of
/// a register the later one stays. What is removed beside a change of the same field leaves what was changed.
/// </remarks>
public sealed class StoredMap : StoredData
{
    private readonly IValueFormat _format;

    internal StoredMap(DataTypeStore store, Key key, string? version, IValueFormat format)
        : base(store, key, DataKind.Map, version) => _format = format;

    /// <summary>Changes some fields, all at once.</summary>
    /// <remarks>
    /// <code>
    /// await client.Map("carts", "alice").Update(cart => cart.Set("items").Add("milk").Counter("visits").Increment());
    /// </code>
    /// </remarks>
    /// <param name="change">Says what to change; it is called once.</param>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Ends the waiting; it may take effect.</param>
    /// <exception cref="DynamoException">
    /// It has failed; an update that counts and <see cref="DynamoException.MayTakeEffect"/> may count twice when it is
    /// tried again.
    /// </exception>
    public Task Update(
        Action<MapUpdate> change, PutOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        var update = new DataUpdate(DataKind.Map);
        change(new MapUpdate(update, Root, _format, !HasSeenNothing));
        return Change(update, options, cancellationToken);
    }

    /// <inheritdoc cref="Update(Action{MapUpdate},PutOptions,CancellationToken)"/>
    public Task Update(Action<MapUpdate> change, CancellationToken cancellationToken) =>
        Update(change, null, cancellationToken);

    /// <summary>Reads it; without any field when there is no such map.</summary>
    /// <param name="options">Overrides of the bucket's properties.</param>
    /// <param name="cancellationToken">Ends the waiting.</param>
    /// <exception cref="DynamoException">It has failed.</exception>
    public async Task<SeenMap> Get(GetOptions? options = null, CancellationToken cancellationToken = default)
    {
        var (value, version) = await ReadWithVersion(options, cancellationToken).ConfigureAwait(false);
        return new SeenMap(value, version, _format);
    }

    /// <inheritdoc cref="Get(GetOptions,CancellationToken)"/>
    public Task<SeenMap> Get(CancellationToken cancellationToken) => Get(null, cancellationToken);

    /// <summary>The same map, whose removes take what a read has shown, and nothing that came after it.</summary>
    /// <param name="seen">What was read.</param>
    public StoredMap AsOf(SeenMap seen)
    {
        ArgumentNullException.ThrowIfNull(seen);
        return AsOf(seen.Version);
    }

    /// <summary>The same for who has only kept the <see cref="SeenMap.Version"/>, in a page for instance.</summary>
    /// <param name="version">The version.</param>
    /// <exception cref="ArgumentException">It is none.</exception>
    public StoredMap AsOf(string version) => new(Store, Key, SeenVersion.Checked(version), _format);
}

/// <summary>A field of a map that is being updated.</summary>
public abstract class MapField
{
    private protected MapField(MapUpdate map, DataPath path) => (Map, Path) = (map, path);

    private protected MapUpdate Map { get; }

    private protected DataPath Path { get; }

    /// <summary>Removes the field; what somebody else changes in it at the same moment stays.</summary>
    public MapUpdate Delete()
    {
        if (Map.Removes) Map.Changes.Remove(Path);
        return Map;
    }
}

/// <summary>A register: of two values that are assigned at the same time the later one stays.</summary>
public sealed class RegisterField : MapField
{
    internal RegisterField(MapUpdate map, DataPath path)
        : base(map, path)
    {
    }

    /// <summary>
    /// Gives it a value: text and bytes are kept as they are, anything else as the client writes objects.
    /// </summary>
    public MapUpdate Assign<T>(T value)
    {
        ArgumentNullException.ThrowIfNull(value);
        var bytes = value switch
        {
            string text => Encoding.UTF8.GetBytes(text),
            byte[] given => given,
            ReadOnlyMemory<byte> given => given,
            _ => Map.Format.Write(value).Body,
        };
        Map.Changes.Assign(Path, bytes.Span);
        return Map;
    }
}

/// <summary>A flag: switched on and off at the same time, it is on.</summary>
public sealed class FlagField : MapField
{
    internal FlagField(MapUpdate map, DataPath path)
        : base(map, path)
    {
    }

    /// <summary>Switches it on.</summary>
    public MapUpdate Enable()
    {
        Map.Changes.Switch(Path, true);
        return Map;
    }

    /// <summary>Switches it off.</summary>
    public MapUpdate Disable()
    {
        if (Map.Removes) Map.Changes.Switch(Path, false);
        return Map;
    }
}

/// <summary>A counter.</summary>
public sealed class CounterField : MapField
{
    internal CounterField(MapUpdate map, DataPath path)
        : base(map, path)
    {
    }

    /// <summary>Adds to it; what is negative takes away.</summary>
    public MapUpdate Increment(long delta = 1)
    {
        Map.Changes.Increment(Path, delta);
        return Map;
    }
}

/// <summary>A set whose elements stay, or a count of different things.</summary>
public class AddOnlyField : MapField
{
    internal AddOnlyField(MapUpdate map, DataPath path)
        : base(map, path)
    {
    }

    /// <summary>Adds an element.</summary>
    public MapUpdate Add(string element) => Add(Encoding.UTF8.GetBytes(element));

    /// <summary>Adds elements.</summary>
    public MapUpdate Add(IEnumerable<string> elements)
    {
        ArgumentNullException.ThrowIfNull(elements);
        foreach (var element in elements) Add(element);
        return Map;
    }

    /// <summary>Adds bytes.</summary>
    public MapUpdate Add(ReadOnlyMemory<byte> element)
    {
        Map.Changes.Add(Path, element.Span);
        return Map;
    }
}

/// <summary>A set: an element that is added and removed at the same time is there.</summary>
public sealed class SetField : AddOnlyField
{
    internal SetField(MapUpdate map, DataPath path)
        : base(map, path)
    {
    }

    /// <summary>Removes an element.</summary>
    public MapUpdate Remove(string element) => Remove(Encoding.UTF8.GetBytes(element));

    /// <summary>Removes elements.</summary>
    public MapUpdate Remove(IEnumerable<string> elements)
    {
        ArgumentNullException.ThrowIfNull(elements);
        foreach (var element in elements) Remove(element);
        return Map;
    }

    /// <summary>Removes bytes.</summary>
    public MapUpdate Remove(ReadOnlyMemory<byte> element)
    {
        if (Map.Removes) Map.Changes.Remove(Path, element.Span);
        return Map;
    }
}

/// <summary>
/// Collects changes of a map. Each gives the map back in which its field lies, so that the next one can follow.
/// </summary>
public sealed class MapUpdate
{
    private readonly DataPath _path;

    internal MapUpdate(DataUpdate changes, DataPath path, IValueFormat format, bool removes) =>
        (Changes, _path, Format, Removes) = (changes, path, format, removes);

    internal DataUpdate Changes { get; }

    internal IValueFormat Format { get; }

    /// <summary>Whether there is anything that a remove could take.</summary>
    internal bool Removes { get; }

    /// <summary>A register: text, bytes or an object.</summary>
    /// <param name="name">The field's name, 0..255 bytes; the same name can be that of another kind as well.</param>
    /// <exception cref="ArgumentException">The name is too long.</exception>
    public RegisterField Register(string name) => new(this, Field(DataKind.Register, name));

    /// <summary>A flag.</summary>
    /// <inheritdoc cref="Register"/>
    public FlagField Flag(string name) => new(this, Field(DataKind.Flag, name));

    /// <summary>A counter.</summary>
    /// <inheritdoc cref="Register"/>
    public CounterField Counter(string name) => new(this, Field(DataKind.Counter, name));

    /// <summary>A set.</summary>
    /// <inheritdoc cref="Register"/>
    public SetField Set(string name) => new(this, Field(DataKind.Set, name));

    /// <summary>A set whose elements stay.</summary>
    /// <inheritdoc cref="Register"/>
    public AddOnlyField GrowOnlySet(string name) => new(this, Field(DataKind.GrowOnlySet, name));

    /// <summary>A count of different things.</summary>
    /// <inheritdoc cref="Register"/>
    public AddOnlyField DistinctCount(string name) => new(this, Field(DataKind.HyperLogLog, name));

    /// <summary>A map in this one, whose fields are changed in the same way.</summary>
    /// <inheritdoc cref="Register"/>
    public MapUpdate Map(string name) => new(Changes, Field(DataKind.Map, name), Format, Removes);

    /// <summary>
    /// Removes this map with all that is in it; what somebody else changes in it at the same moment stays.
    /// </summary>
    public void Delete()
    {
        if (Removes) Changes.Remove(_path);
    }

    private DataPath Field(DataKind kind, string name) => _path.Field(kind, Encoding.UTF8.GetBytes(name));
}

/// <summary>A map that an application returns, in the JSON that a node gives over HTTP.</summary>
/// <remarks>Its <c>context</c> is good for <see cref="StoredMap.AsOf(string)"/>.</remarks>
internal sealed class MapJson : JsonConverter<SeenMap>
{
    public override void Write(Utf8JsonWriter writer, SeenMap value, JsonSerializerOptions options) =>
        DataJson.Write(writer, value.Value ?? DataValue.Plain(DataKind.Map), SeenVersion.Read(value.Version));

    public override SeenMap Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        throw new NotSupportedException("A map is read from the cluster and not from JSON; StoredMap.Update changes it.");
}
