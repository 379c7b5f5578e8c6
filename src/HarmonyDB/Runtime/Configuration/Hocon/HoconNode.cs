using System.Runtime.CompilerServices;

namespace HarmonyDB.Configuration.Hocon;

/// <summary>A value as it was written. Nodes are compared by identity, and substitutions share them.</summary>
internal abstract class HoconNode(HoconPosition position)
{
    public HoconPosition Position => position;
}

/// <summary>A string, number, boolean or <c>null</c>. The setting that reads it decides which.</summary>
internal sealed class HoconText(string text, HoconPosition position) : HoconNode(position)
{
    public string Text => text;

    /// <summary>Whether it is the unquoted whitespace between two parts of a concatenation.</summary>
    public bool IsGap { get; init; }
}

internal sealed class HoconList(IReadOnlyList<HoconNode> items, HoconPosition position) : HoconNode(position)
{
    public IReadOnlyList<HoconNode> Items => items;
}

internal sealed class HoconMap(Dictionary<string, HoconNode> fields, HoconPosition position) : HoconNode(position)
{
    public Dictionary<string, HoconNode> Fields => fields;

    /// <summary>Whether it replaced a value that is no object, and so does not merge with earlier objects.</summary>
    public bool HidesEarlier { get; init; }

    /// <summary>Makes an object of fields in the order of their definition. A key may occur several times.</summary>
    public static HoconMap Of(
        IEnumerable<KeyValuePair<string, HoconNode>> fields, HoconPosition position, bool hidesEarlier = false)
    {
        Dictionary<string, HoconNode> merged = fields.GroupBy(field => field.Key, field => field.Value).ToDictionary(
            values => values.Key,
            values => values.Count() == 1 ? values.First() : new HoconLayers([.. values]));
        return new HoconMap(merged, position) { HidesEarlier = hidesEarlier };
    }
}

/// <summary>The values of a key that is defined several times, the earliest first.</summary>
internal sealed class HoconLayers(IReadOnlyList<HoconNode> layers) : HoconNode(layers[^1].Position)
{
    public IReadOnlyList<HoconNode> Layers => layers;
}

/// <summary>Several values on one line. They join as strings, as lists or as objects.</summary>
internal sealed class HoconConcatenation(IReadOnlyList<HoconNode> parts) : HoconNode(parts[0].Position)
{
    public IReadOnlyList<HoconNode> Parts => parts;
}

/// <summary><c>${path}</c> or <c>${?path}</c>.</summary>
internal sealed class HoconReference(string name, HoconPosition position) : HoconNode(position)
{
    /// <summary>The path as written, which is also the name of the environment variable.</summary>
    public string Name => name;

    /// <summary>Where to look, in order. In an included file, the object that includes it comes first.</summary>
    public required IReadOnlyList<HoconLocation> Targets { get; init; }

    public required bool IsOptional { get; init; }
}

/// <summary>A path below the document's root or, since no path leads into a list, below an item of a list.</summary>
internal sealed record HoconLocation(StrongBox<HoconNode> Root, string[] Path)
{
    public HoconLocation Below(IEnumerable<string> keys) => new(Root, [.. Path, .. keys]);
}
