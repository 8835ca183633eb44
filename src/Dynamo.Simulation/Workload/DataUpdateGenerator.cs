using System.Collections.Immutable;
using System.Text;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Generates random updates for one set or map, some of which conflict with other clients'.</summary>
/// <param name="random">The random number generator.</param>
/// <param name="root">The data type: set or map.</param>
/// <param name="isLarge">Whether some updates add hundreds of elements.</param>
internal sealed class DataUpdateGenerator(Prng random, DataKind root, bool isLarge)
{
    private const int MaxIncrements = 20, MaxMapDepth = 2;
    private readonly Dictionary<DataPath, int> _increments = [];
    private readonly ImmutableArray<DataStep>.Builder _steps = ImmutableArray.CreateBuilder<DataStep>();
    private DataUpdate _update = new(root);
    private int _elements, _assignments;

    /// <summary>Returns the next update and its steps.</summary>
    public (DataUpdate Update, ImmutableArray<DataStep> Steps) Next()
    {
        _update = new DataUpdate(root);
        _steps.Clear();
        var isBulk = isLarge && random.Chance(0.3);
        if (isBulk) AddMany(50 + random.Below(150));
        var count = isBulk ? 0 : 1 + random.Below(random.Chance(0.1) ? 12 : 3);
        for (var i = 0; i < count || _steps.Count == 0; i++) Change(DataPath.Root(root), depth: 0);
        return (_update, _steps.ToImmutable());
    }

    private void AddMany(int count)
    {
        var set = root == DataKind.Set ? DataPath.Root(root) : DataPath.Root(root).Field(DataKind.Set, "s"u8);
        while (count-- > 0) Add(set, ++_elements);
    }

    private void Change(DataPath at, int depth)
    {
        if (random.Chance(depth == 0 ? 0.03 : 0.15))
        {
            if (!IsUntouched(at)) return;
            AddStep(_update.Remove(at), new DataStep(at, IsRemove: true));
            if (random.Chance(0.2)) Recreate(at);
            return;
        }

        switch (at.Kind)
        {
            case DataKind.Set:
                ChangeSet(at);
                break;
            case DataKind.Map:
                ChangeMap(at, depth);
                break;
            case DataKind.Counter when IsUntouched(at):
                Count(at);
                break;
            case DataKind.Register when IsUntouched(at):
                Assign(at);
                break;
            case DataKind.Flag when IsUntouched(at):
                var isOn = random.Chance(0.6);
                AddStep(_update.Switch(at, isOn), new DataStep(at, !isOn, isOn ? ObservedData.On : ""));
                break;
        }
    }

    // An entry that one update removes and writes again must be present afterwards.
    private void Recreate(DataPath removed)
    {
        if (removed.Kind == DataKind.Counter) Count(removed);
        if (removed.Kind != DataKind.Map) return;
        Assign(removed.Field(DataKind.Register, "r"u8));
        Count(removed.Field(DataKind.Counter, "n"u8));
    }

    private void Count(DataPath counter)
    {
        var before = _increments.GetValueOrDefault(counter);
        if (before >= MaxIncrements) return;
        _increments[counter] = before + 1;
        var delta = IncrementDigits.Next(before, down: random.Chance(0.3));
        AddStep(_update.Increment(counter, delta), new DataStep(counter, IsRemove: false, Delta: delta));
    }

    private void Assign(DataPath register)
    {
        var text = $"v{++_assignments}";
        AddStep(_update.Assign(register, Encoding.UTF8.GetBytes(text)), new DataStep(register, IsRemove: false, text));
    }

    private void ChangeMap(DataPath map, int depth)
    {
        var field = random.Below(depth < MaxMapDepth ? 6 : 5) switch
        {
            0 => map.Field(DataKind.Counter, "n"u8),
            1 => map.Field(DataKind.Flag, "f"u8),
            2 => map.Field(DataKind.Register, "r"u8),
            3 => map.Field(DataKind.Register, Encoding.UTF8.GetBytes($"r{random.Below(5)}")),
            4 => map.Field(DataKind.Set, "s"u8),
            _ => map.Field(DataKind.Map, "m"u8),
        };
        Change(field, depth + 1);
    }

    // Half of the changes add a new element. The rest add or remove an earlier one, which may or may not be present.
    private void ChangeSet(DataPath set)
    {
        if (_elements == 0 || random.Chance(0.5))
        {
            Add(set, ++_elements);
            return;
        }

        var number = 1 + random.Below(_elements);
        if (!IsUntouched(set.Of(Name(number), out _))) return;
        if (random.Chance(0.4)) Add(set, number);
        else AddStep(_update.Remove(set, Name(number)), new DataStep(set.Of(Name(number), out _), IsRemove: true));
    }

    private void Add(DataPath set, int number) =>
        AddStep(_update.Add(set, Name(number)), new DataStep(set.Of(Name(number), out _), IsRemove: false));

    // One in sixteen is longer than a row's key may be.
    private static byte[] Name(int number) =>
        Encoding.UTF8.GetBytes($"e{number}".PadRight(number % 16 == 0 ? DataPath.MaxNameBytes + 9 : 0, '.'));

    // An update must not touch an entry twice, or both an entry and its container.
    private bool IsUntouched(DataPath path)
    {
        foreach (var step in _steps)
            if (step.Path.Bytes.StartsWith(path.Bytes) || path.Bytes.StartsWith(step.Path.Bytes)) return false;
        return true;
    }

    // The first argument is the result of the call that applied the change to the update.
    private void AddStep(DataUpdate _, DataStep step) => _steps.Add(step);
}
