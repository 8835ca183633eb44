using Dynamo.Platform;

namespace Dynamo.DynamoDb;

/// <summary>The permissions of one authenticated call on each table.</summary>
/// <remarks>
/// <see cref="RequestReader.TableNameOf"/> checks every table that a request names, before it is looked up. An
/// operation that could reach a table in another way is closed to keys that are limited to tables, because they count
/// only for an operation that declares <see cref="Access.ChecksTables"/>.
/// </remarks>
internal sealed class Authorization
{
    private readonly Grant? _token;
    private readonly string _name;
    private readonly List<AccessToken> _keys;
    private readonly Access _operation;

    /// <summary>Authorizes an operation as far as is possible without its parameters.</summary>
    /// <param name="keys">The access keys whose secret has signed the request: at least one, all with one ID.</param>
    /// <param name="operation">The operation.</param>
    /// <exception cref="ApiException">The keys do not allow the operation on any table.</exception>
    public Authorization(List<AccessToken> keys, Access operation)
        : this(token: null, keys, operation)
    {
    }

    /// <summary>Authorizes an operation for a token of the HTTP port, whose permission applies to all tables.</summary>
    /// <exception cref="ApiException">The token does not allow the operation.</exception>
    public Authorization(Grant grant, Access operation)
        : this(grant, [new AccessToken(grant.Name, grant.Permission)], operation)
    {
    }

    private Authorization(Grant? token, List<AccessToken> keys, Access operation)
    {
        _token = token;
        _name = keys[0].Name;
        _keys = operation.ChecksTables ? keys : keys.FindAll(static key => key.Tables is null);
        _operation = operation;
        if (_keys.Count == 0) throw Denied(". This operation requires a key that is not limited to tables.");
        DemandOnAnyTable(operation.Permission);
    }

    /// <summary>The tables that <see cref="Demand"/> has denied, or null. A batch succeeds in spite of them.</summary>
    public List<string>? DeniedTables { get; private set; }

    /// <summary>Returns whether the call has its operation's permission on a table.</summary>
    public bool Allows(string table) => PermissionOn(table) >= _operation.Permission;

    /// <summary>Throws unless the call has a permission on a table: by default, that of its operation.</summary>
    public void Demand(string table, Right? permission)
    {
        var required = permission ?? _operation.Permission;
        var held = PermissionOn(table);
        if (held >= required) return;
        (DeniedTables ??= []).Add(table);
        throw Denied($" on the table {table}. {Shortfall(held, required)}");
    }

    /// <summary>Throws unless the call has a permission on at least one table.</summary>
    public void DemandOnAnyTable(Right required)
    {
        var held = PermissionOn(table: null);
        if (held < required) throw Denied($". {Shortfall(held, required)}");
    }

    /// <summary>Returns the prefixes of those keys that have the operation's permission on a table.</summary>
    public IEnumerable<ObjectLocation> S3PrefixesOn(string table) =>
        _keys.Where(key => PermissionOf(key, table) >= _operation.Permission).SelectMany(static key => key.S3Prefixes);

    private static string Shortfall(Right held, Right required) =>
        $"It has {NameOf(held)} permission; this operation requires {NameOf(required)} permission.";

    private static string NameOf(Right right) => right == Right.None ? "no" : right.ToString().ToLowerInvariant();

    private static Right PermissionOf(AccessToken key, string? table) =>
        table is null || key.Tables is null || Matches(key.Tables, table) ? key.May : Right.None;

    private static bool Matches(IEnumerable<string> patterns, string table) =>
        patterns.Any(pattern => TablePattern.Matches(pattern, table));

    // Without a table, it returns the highest permission on any.
    private Right PermissionOn(string? table)
    {
        var held = Right.None;
        foreach (var key in _keys)
            if (PermissionOf(key, table) is var granted && granted > held) held = granted;
        return held;
    }

    private ApiException Denied(string reason) => ApiException.AccessDenied(
        $"The {(_token is null ? $"access key {_name}" : $"token \"{_name}\"")} is not authorized to perform: "
        + $"dynamodb:{_operation.Name}{reason}");
}

/// <summary>The name of an operation, and the permission that it requires.</summary>
internal abstract record Access(string Name, Right Permission)
{
    /// <summary>Whether access keys that are limited to tables may call the operation.</summary>
    /// <remarks>It must then check with <see cref="Authorization"/> every table that it uses or lists.</remarks>
    public bool ChecksTables { get; init; }
}
