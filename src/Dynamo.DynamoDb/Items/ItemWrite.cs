namespace Dynamo.DynamoDb;

/// <summary>The kinds of <see cref="WriteParameters"/>, named like the members of a transaction's action.</summary>
internal enum WriteKind
{
    ConditionCheck,
    Put,
    Delete,
    Update,
}

/// <summary>A put, update, delete or condition check, validated as far as is possible without its table.</summary>
/// <param name="Kind">The kind of write.</param>
/// <param name="Attributes">The whole item for a put, otherwise its key.</param>
internal sealed record WriteParameters(WriteKind Kind, Item Attributes)
{
    public Condition? Condition { get; init; }

    public Update? Update { get; init; }

    /// <summary>Whether the error for a failed condition includes the item.</summary>
    public bool ReturnsItemOnFailure { get; init; }

    /// <summary>Whether a failed condition is reported as a duplicate key, as for an INSERT statement.</summary>
    public bool IsInsert { get; init; }

    /// <summary>The time at which the evaluation of the condition and the update is abandoned.</summary>
    public Deadline Deadline { get; init; }

    /// <summary>Records the constraint violations of the members that all writes have.</summary>
    public static void CheckConstraints(RequestReader request, WriteKind kind)
    {
        request.RequiredMap(MemberOf(kind));
        request.Enum("ReturnValuesOnConditionCheckFailure", "ALL_OLD", "NONE");
    }

    /// <summary>Reads a write that has passed <see cref="CheckConstraints"/>.</summary>
    public static WriteParameters Read(
        RequestReader request, WriteKind kind, bool allowsLegacy, Deadline deadline = default)
    {
        var attributes = ReadAttributes(request, kind);
        var kinds = ExpressionKinds.Condition;
        if (kind == WriteKind.Update) kinds |= ExpressionKinds.Update;
        if (!allowsLegacy) kinds |= ExpressionKinds.NoLegacy;
        if (!allowsLegacy && kind == WriteKind.Put) kinds |= ExpressionKinds.IgnoresLoneValues;
        var expressions = RequestExpressions.Read(request.Json, kinds);
        return new WriteParameters(kind, attributes)
        {
            Deadline = deadline,
            Condition = expressions.Condition,
            Update = expressions.Update,
            ReturnsItemOnFailure = request.String("ReturnValuesOnConditionCheckFailure") == "ALL_OLD",
        };
    }

    /// <summary>Reads only the item or key of a write.</summary>
    public static WriteParameters ReadUnconditional(RequestReader request, WriteKind kind) =>
        new(kind, ReadAttributes(request, kind));

    /// <summary>Validates the write against a table's keys and indexes.</summary>
    public ItemWrite On(TableDefinition table)
    {
        var key = Kind == WriteKind.Put ? table.KeyOfItem(Attributes) : table.KeyOf(Attributes);
        if (Kind == WriteKind.Put) IndexTerms.Validate(table, Attributes);
        Update?.CheckKeysUntouched(table.Keys);
        return new ItemWrite(this, table, key);
    }

    /// <summary>Throws if the request has an empty value for a key attribute of the table or of an index.</summary>
    /// <remarks>This makes a whole transaction invalid, whereas the other errors of a key cancel it.</remarks>
    public void RejectEmptyKeys(TableDefinition table)
    {
        table.RejectEmptyKey(Attributes);
        if (table.Indexes.IsEmpty) return;
        if (Kind == WriteKind.Put) IndexTerms.Validate(table, EmptyKeysOf(Attributes));
        if (Update is not null) IndexTerms.ValidateUpdate(table, null, EmptyKeysOf(Update.EmptyAssignments()));

        Item EmptyKeysOf(Item item) => item.Only(
            from key in table.Indexes.SelectMany(static index => index.Keys)
            where item[key.Name] is { Bytes.IsEmpty: true } value && value.Type == key.Type
            select key.Name);
    }

    private static Item ReadAttributes(RequestReader request, WriteKind kind)
    {
        var json = request.RequiredMap(MemberOf(kind));
        if (kind != WriteKind.Put) return Item.Read(json);
        var item = Item.ReadToStore(json);
        return item.Size <= Item.MaxSize ? item : throw ApiException.Validation(Item.TooLargeMessage);
    }

    private static string MemberOf(WriteKind kind) => kind == WriteKind.Put ? "Item" : "Key";
}

/// <summary>A write that is valid for its table.</summary>
internal sealed record ItemWrite(WriteParameters Parameters, TableDefinition Table, Key Key)
{
    /// <summary>Whether the write does not depend on the old item.</summary>
    public bool IsBlind => Parameters is { Kind: WriteKind.Put or WriteKind.Delete, Condition: null };

    /// <summary>Returns the write for the table's current definition, which may have gained an index.</summary>
    public ItemWrite On(TableDefinition table)
    {
        if (table.Id != Table.Id) throw ApiException.ResourceNotFound();
        var isSame = table.SchemaVersion == Table.SchemaVersion && table.HasTermsOf(Table);
        return isSame ? this : Parameters.On(table);
    }

    /// <summary>Returns the effect of the write on an item, or on none.</summary>
    /// <exception cref="ApiException">The condition is false, or the update cannot be applied to this item.</exception>
    public ItemChange Evaluate(Item? old)
    {
        if (Parameters.Condition?.Matches(old, Parameters.Deadline) == false) throw ConditionFailure(old);
        return new ItemChange(Table, old, Parameters.Kind switch
        {
            WriteKind.Put => Parameters.Attributes,
            WriteKind.Update => Updated(old),
            WriteKind.Delete => null,
            _ => old,
        });
    }

    private Item? Updated(Item? old)
    {
        if (Parameters.Update is not { } update) return old ?? Parameters.Attributes;
        if (old is null && !update.CreatesItem) return null;
        Parameters.Deadline.Check();
        var updated = update.Apply(old ?? Parameters.Attributes);
        IndexTerms.ValidateUpdate(Table, old, updated);
        return updated;
    }

    private ApiException ConditionFailure(Item? old)
    {
        if (Parameters.IsInsert)
            return new ApiException("DuplicateItemException", "Duplicate primary key exists in table");
        return Parameters.ReturnsItemOnFailure && old is not null
            ? ApiException.ConditionalCheckFailed(writer => writer.WriteItem("Item", old))
            : ApiException.ConditionalCheckFailed();
    }
}

/// <summary>The effect of a write.</summary>
/// <param name="Table">The item's table.</param>
/// <param name="Old">The item before the write; null if it did not exist or was not read.</param>
/// <param name="New">The item after the write; null if it does not exist.</param>
internal sealed record ItemChange(TableDefinition Table, Item? Old, Item? New)
{
    /// <summary>The write's stamp in a global table, otherwise null.</summary>
    public Stamp? Stamp { get; init; }

    /// <summary>Returns the value to store, or null for a delete that leaves no marker.</summary>
    public Value? Encode() => New is null && Stamp is null ? null : StoredItem.Encode(Table, New, Stamp ?? default);

    /// <summary>Works like <see cref="Encode"/>, but without index terms.</summary>
    public Value? Image() => New is null && Stamp is null ? null : StoredItem.ImageOf(New, Stamp ?? default);
}
