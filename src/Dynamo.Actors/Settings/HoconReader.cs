using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Dynamo.Platform;

namespace Dynamo.Actors;

/// <summary>Makes one configuration out of texts, files with what they include, and settings from the command line; what comes later overrides.</summary>
/// <param name="errors">Receives one sentence for everything that is wrong.</param>
internal sealed partial class HoconReader(List<string> errors)
{
    /// <summary>The most characters that all texts may have together: a thousand members take a tenth of it.</summary>
    public const int MaxLength = 512 * 1024;

    /// <summary>The most mistakes that are shown with their places, each of which has to be counted out.</summary>
    public const int MaxErrors = 50;

    private const int MaxIncludeDepth = 16;
    private readonly HoconObject _root = new();
    private readonly Stack<string> _including = new();
    private int _left = MaxLength;

    /// <summary>Adds a text.</summary>
    public void Add(HoconSource source) => CollectErrors(() => Add(source, _root, 0));

    /// <summary>Adds a file.</summary>
    public void AddFile(string path) => CollectErrors(() =>
    {
        if (Read(path, out var error) is not { } text) throw new HoconException($"The configuration file {path} cannot be read: {error}");
        Add(text, _root, 0);
    });

    /// <summary>Adds a setting from the command line, such as <c>dynamo.http.port=8098</c>: a text as it stands, unless it is a list, a group or in quotes.</summary>
    public void AddAssignment(string assignment) => CollectErrors(() =>
    {
        var at = assignment.IndexOf('=', StringComparison.Ordinal);
        var (key, value) = (assignment[..Math.Max(at, 0)].Trim(), assignment[(at + 1)..]);
        if (!KeyPattern().IsMatch(key)) throw new HoconException($"-D {HoconSource.WithoutSecret(assignment)} is not of the form key=value.");
        var names = key.Split('.');
        var group = _root;
        foreach (var name in names[..^1]) group = Setting.In(group, name).AsGroup();
        var setting = Setting.In(group, names[^1]);
        setting.Source = null;
        if (value is ['[' or '{', ..] || QuotedPattern().IsMatch(value)) new HoconParser(new HoconSource($"-D {key}", value), Include).ReadInto(setting);
        else setting.NewValue(value == "null" ? new HoconNull() : new HoconLiteral { Value = value });
    });

    /// <summary>The whole, every <c>${...}</c> resolved; null when something was wrong.</summary>
    public Config? ToConfig()
    {
        if (errors.Count == 0) new HoconReferences(_root, errors).Resolve();
        return errors.Count > 0 ? null : new Config(new HoconRoot(new HoconValue([_root])));
    }

    /// <summary>What a list or a group says that is the value of a variable; no part of a configuration, so nothing is included or referred to.</summary>
    /// <exception cref="HoconException">It is not sound.</exception>
    public static HoconValue ValueOf(HoconSource source)
    {
        var value = new Setting();
        if (source.Text.Length > MaxLength) throw new HoconException($"{source.Name} has more than {MaxLength >> 10} KiB.");
        new HoconParser(source, null).ReadInto(value);
        return value;
    }

    [GeneratedRegex(@"^[\w-]+(\.[\w-]+)*$")]
    private static partial Regex KeyPattern();

    [GeneratedRegex(@"^""([^""\\\n]|\\.)*""\z")]
    private static partial Regex QuotedPattern();

    private void CollectErrors(Action read)
    {
        try
        {
            read();
        }
        catch (HoconException fault)
        {
            errors.Add(fault.Message);
        }
    }

    private void Add(HoconSource source, HoconObject group, int depth) => new HoconParser(source, Include, depth).ReadInto(group);

    private void Include(HoconParser from, string file, int at, HoconObject group)
    {
        var path = Path.Combine(Path.GetDirectoryName(Path.GetFullPath(from.Source.Name)) ?? "", PathSetting.Read(file, file, out var pathError));
        if (pathError.Length > 0) throw new HoconException(from.Source.FormatError(at, $"the file {pathError}"));
        if (_including.Count == MaxIncludeDepth) throw new HoconException(from.Source.FormatError(at, $"files include each other more than {MaxIncludeDepth} deep."));
        if (Read(path, out var error) is not { } text) throw new HoconException(from.Source.FormatError(at, $"{path} cannot be read: {error}"));
        _including.Push(path);
        Add(text, group, from.Depth);
        _including.Pop();
    }

    private HoconSource? Read(string path, out string error)
    {
        error = "";
        try
        {
            using var file = File.OpenRead(path);
            // A byte more than a character may take tells that there is more; of what never ends no more than that is read.
            var saved = GC.AllocateUninitializedArray<byte>((_left * 4) + 4);
            var length = file.ReadAtLeast(saved, saved.Length, throwOnEndOfStream: false);
            var text = SavedText.Decode(saved.AsSpan(0, length));
            _left -= text.Length;
            if (_left < 0) throw new HoconException($"The configuration file {path} is too long: all together may have {MaxLength >> 10} KiB.");
            return new HoconSource(path, text);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            error = fault.Message;
            return null;
        }
    }
}

/// <summary>The value of a setting, and where it was written last.</summary>
internal sealed class Setting : HoconValue
{
    /// <summary>The text that says it; null when no file does.</summary>
    public HoconSource? Source { get; set; }

    /// <summary>Where in that text its name begins.</summary>
    public int At { get; set; }

    /// <summary>
    /// A text in quotes with <c>${...}</c> in it, as it stands there; else null. Plain HOCON takes it literally, and so did data folders.
    /// </summary>
    public string? Quoted { get; set; }

    /// <summary>The setting of that name in a group; a new one when there is none.</summary>
    public static Setting In(HoconObject group, string name)
    {
        if (group.Items.TryGetValue(name, out var known)) return (Setting)known;
        var made = new Setting();
        group.Items.Add(name, made);
        return made;
    }

    /// <summary>The group that it is, to be added to; when it said something else it says that no more.</summary>
    public HoconObject AsGroup()
    {
        if (Values is [.., HoconObject known]) return known;
        // What a reference stands for is known later, and may be a group too.
        Values.RemoveAll(static element => element is not HoconReference);
        var group = new HoconObject();
        AppendValue(group);
        return group;
    }
}

/// <summary>The word null without quotes: a setting that says nothing. In quotes it is a text like any other.</summary>
internal sealed class HoconNull : HoconLiteral
{
    public HoconNull() => Value = "null";
}

/// <summary><c>${name}</c>: another setting's value, or an environment variable's.</summary>
/// <param name="path">The name.</param>
/// <param name="isOptional">Whether it may be missing.</param>
/// <param name="source">The text it stands in.</param>
/// <param name="at">Where it stands.</param>
internal sealed class HoconReference(string path, bool isOptional, HoconSource source, int at) : HoconSubstitution(path)
{
    public bool IsOptional { get; } = isOptional;

    public HoconSource Source { get; } = source;

    public int At { get; } = at;

    /// <summary>What its setting said before.</summary>
    public IReadOnlyList<IHoconElement> Before { get; set; } = [];
}

/// <summary>Puts the values of other settings and of environment variables where <c>${...}</c> names them.</summary>
/// <param name="root">The whole configuration.</param>
/// <param name="errors">Receives one sentence for everything that is wrong.</param>
internal sealed class HoconReferences(HoconObject root, List<string> errors)
{
    // A few references that double each other fill any memory.
    private const int MaxStringLength = 1 << 20;
    private const int MaxListLength = 10_000;

    // Whoever resolves one calls itself for each that it leads to.
    private const int MaxReferenceDepth = 500;

    private readonly HashSet<HoconValue> _open = new(ReferenceEqualityComparer.Instance), _done = new(ReferenceEqualityComparer.Instance);

    /// <summary>Resolves everything: afterwards each value is one text, one list or one group.</summary>
    public void Resolve() => ResolveGroup(root);

    private void ResolveGroup(HoconObject group)
    {
        foreach (var (name, value) in group.Items.ToArray())
        {
            Resolve(value);
            // It said no more than a variable that is not set.
            if (value.Values.Count == 0) group.Items.Remove(name);
        }
    }

    private void Resolve(HoconValue value)
    {
        if (_done.Contains(value) || !_open.Add(value)) return;
        List<IHoconElement> resolved = [];
        var elements = value.Values.ToArray();
        foreach (var element in elements)
        {
            if (element is HoconReference reference)
                resolved.AddRange(ValueOf(reference, value, isWhole: elements.Length == 1));
            else
            {
                if (element is HoconObject group) ResolveGroup(group);
                if (element is HoconArray list)
                {
                    foreach (var entry in list) Resolve(entry);
                    list.RemoveAll(static entry => entry.Values.Count == 0);
                }

                resolved.Add(element);
            }
        }

        value.Clear();
        if (resolved.Count > 0) value.AppendValue(resolved.Count == 1 ? resolved[0] : Joined(resolved, value));
        _open.Remove(value);
        _done.Add(value);
    }

    private List<IHoconElement> ValueOf(HoconReference reference, HoconValue of, bool isWhole)
    {
        var target = Find(reference);
        // What refers to itself means what it was before.
        if (ReferenceEquals(target, of)) target = Before();
        if (target is not null && (_open.Contains(target) || _open.Count > MaxReferenceDepth))
        {
            AddError(reference.Source, reference.At, $"${{{reference.Path}}} leads {(_open.Contains(target) ? "back to itself" : "from one to the next too often")}.");
            return [];
        }

        if (target is not null)
        {
            Resolve(target);
            return isWhole && target.GetObject() is not null && reference.Before is [HoconObject before] ? [before, .. target.Values] : target.Values;
        }

        if (Environment.GetEnvironmentVariable(reference.Path) is { } set) return [new HoconLiteral { Value = set }];
        if (!reference.IsOptional)
            AddError(reference.Source, reference.At, reference.Path.Any(char.IsLower)
                ? $"there is no setting {reference.Path}."
                : $"the environment variable {reference.Path} is not set.");
        if (!isWhole || Before() is not { } kept) return [];
        Resolve(kept);
        return kept.Values;

        HoconValue? Before() => reference.Before.Count == 0 ? null : new HoconValue([.. reference.Before]);
    }

    private HoconValue? Find(HoconReference reference)
    {
        HoconValue? value = null;
        var group = root;
        foreach (var name in reference.Path.Split('.'))
        {
            // What is a group by way of another reference has to be one before it can be looked into.
            if (value is not null && value.Values.Any(static element => element is HoconReference)) Resolve(value);
            if (value is not null) group = value.GetObject();
            if (group is null || !group.Items.TryGetValue(name.Trim('"'), out value)) return null;
        }

        return value;
    }

    private IHoconElement Joined(List<IHoconElement> pieces, HoconValue value)
    {
        // Blanks between lists and groups say nothing.
        if (!pieces.TrueForAll(static piece => piece is HoconLiteral)) pieces.RemoveAll(static piece => piece is HoconLiteral text && string.IsNullOrWhiteSpace(text.Value));
        if (pieces.TrueForAll(static piece => piece is HoconObject)) return pieces.Cast<HoconObject>().Aggregate(new HoconObject(), Merged);
        var lists = pieces.OfType<HoconArray>().ToList();
        var texts = pieces.OfType<HoconLiteral>().ToList();
        if (lists.Sum(static list => list.Count) > MaxListLength || texts.Sum(static text => (long)text.Value.Length) > MaxStringLength)
            AddError(value, "this grows too long.");
        else if (texts.Count == pieces.Count)
            return new HoconLiteral { Value = string.Concat(texts.Select(static text => text.Value)) };
        else if (lists.Count == pieces.Count)
        {
            var all = new HoconArray();
            all.AddRange(lists.SelectMany(static list => list));
            return all;
        }
        else
            AddError(value, "texts, lists and groups cannot be joined; is a text to be in quotes?");

        return pieces[0];
    }

    private void AddError(HoconValue value, string message)
    {
        if (value is Setting { Source: { } source } setting) AddError(source, setting.At, message);
        else errors.Add(message);
    }

    private void AddError(HoconSource source, int at, string message)
    {
        if (errors.Count < HoconReader.MaxErrors) errors.Add(source.FormatError(at, message));
    }

    // A group on top of another: what both say is said by the second.
    private static HoconObject Merged(HoconObject first, HoconObject second)
    {
        var merged = new HoconObject();
        foreach (var (name, value) in first.Items) merged.Items[name] = value;
        foreach (var (name, value) in second.Items)
        {
            merged.Items[name] = merged.Items.TryGetValue(name, out var known) && known.GetObject() is { } below && value.GetObject() is { } above
                ? new HoconValue([Merged(below, above)])
                : value;
        }

        return merged;
    }
}

/// <summary>A text of configuration with its name, so that whoever finds a mistake in it can show where.</summary>
/// <param name="Name">A file's path, or what else the text came from.</param>
/// <param name="Text">The text.</param>
internal sealed partial record HoconSource(string Name, string Text)
{
    // Of a long line this much is shown on either side of the mistake.
    private const int ShownAround = 60;

    /// <summary>The sentence behind file, line and column, and the line below it with a mark under the column.</summary>
    /// <param name="at">Where in the text it is.</param>
    /// <param name="message">What is wrong.</param>
    public string FormatError(int at, string message)
    {
        at = Math.Min(at, Text.Length);
        var start = at;
        while (start > 0 && !EndsLine(start - 1)) start--;
        var end = at;
        while (end < Text.Length && !EndsLine(end)) end++;
        var line = 1;
        for (var i = 0; i < start; i++)
            if (EndsLine(i)) line++;
        var where = $"{Name}, line {line}, column {at - start + 1}: {message}";
        var shown = (From: Math.Max(start, at - ShownAround), To: Math.Min(end, at + ShownAround));
        var text = Text[shown.From..shown.To].Replace('\t', ' ').TrimEnd();
        // A log is no place for a secret.
        if (SecretField().Match(Text[start..end]) is { Success: true } secret && start + secret.Index + secret.Length < shown.To) return where;
        return text.Length == 0 ? where : $"{where}\n    {text}\n    {new string(' ', at - shown.From)}^";
    }

    /// <summary>Returns a malformed assignment up to the point where a secret may begin.</summary>
    public static string WithoutSecret(string assignment) =>
        SecretName().Match(assignment) is { Success: true } name && name.Index + name.Length < assignment.Length
            ? $"{assignment[..(name.Index + name.Length)]}..."
            : assignment;

    /// <summary>Whether a line ends with a character: a line feed, or a carriage return without one.</summary>
    private bool EndsLine(int at) => Text[at] == '\n' || (Text[at] == '\r' && (at + 1 == Text.Length || Text[at + 1] != '\n'));

    [GeneratedRegex(@"(token|password|secret|key)[""']?\s*[=:]|://[^\s/@:]*:(?=[^\s""]*@)", RegexOptions.IgnoreCase)]
    private static partial Regex SecretField();

    [GeneratedRegex("token|password|secret|key|://", RegexOptions.IgnoreCase)]
    private static partial Regex SecretName();
}

/// <summary>A configuration cannot be read any further.</summary>
/// <param name="message">Where and why.</param>
internal sealed class HoconException(string message) : Exception(message);
