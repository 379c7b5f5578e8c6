using System.Runtime.CompilerServices;
using Akka.Configuration.Hocon;

namespace HarmonyDB.Configuration.Hocon;

/// <summary>Resolves substitutions, concatenations and repeated keys, and builds Akka.NET's tree of values.</summary>
/// <remarks>
/// Resolution is lazy: an object's fields are resolved only when they are looked up or expanded. So objects can refer
/// to each other's fields, and a substitution that a later value hides is never evaluated.
/// </remarks>
internal sealed class HoconResolver(HoconLimits limits)
{
    private readonly Dictionary<HoconNode, HoconNode?> _resolved = [];
    private readonly HashSet<HoconNode> _resolving = [];
    private readonly Dictionary<HoconLayers, int> _currentLayer = [];
    private readonly HashSet<HoconNode> _expanding = [];
    private int _substitutionDepth;

    /// <summary>Copies a value with all that it contains; null if it is an optional substitution of nothing.</summary>
    public HoconValue? Expand(HoconNode node)
    {
        HoconLimits.CheckDepth(_expanding.Count, node.Position);
        if (!_expanding.Add(node))
        {
            HoconNode culprit = FirstReference(node) ?? node;
            string name = culprit is HoconReference reference ? $"${{{reference.Name}}}" : "This value";
            throw culprit.Position.Error($"{name} contains itself");
        }

        HoconNode? value = Resolve(node);
        limits.Charge(1, (value as HoconText)?.Text.Length ?? 0, node.Position);
        IHoconElement? element = value switch
        {
            HoconText text => new HoconLiteral { Value = text.Text },
            HoconList list => ExpandItems(list),
            HoconMap map => ExpandFields(map),
            _ => null,
        };
        _expanding.Remove(node);
        return element is null ? null : new HoconValue { Values = { element } };
    }

    private static HoconReference? FirstReference(HoconNode node) => node switch
    {
        HoconLayers layers => layers.Layers.Where(l => l is not HoconLayers).Select(FirstReference)
            .LastOrDefault(reference => reference is not null),
        HoconConcatenation concatenation => concatenation.Parts.OfType<HoconReference>().FirstOrDefault(),
        _ => node as HoconReference,
    };

    private HoconArray ExpandItems(HoconList list) => [.. list.Items.Select(Expand).OfType<HoconValue>()];

    private HoconObject ExpandFields(HoconMap map)
    {
        var result = new HoconObject();
        foreach ((string key, HoconNode field) in map.Fields)
        {
            limits.Charge(0, key.Length, field.Position);
            if (Expand(field) is { } value)
            {
                result.Items[key] = value;
            }
        }

        return result;
    }

    /// <summary>The text, list or object that a node stands for, its content unresolved; null for nothing.</summary>
    private HoconNode? Resolve(HoconNode node)
    {
        if (node is HoconText or HoconList or HoconMap)
        {
            return node;
        }

        if (_resolved.TryGetValue(node, out HoconNode? value))
        {
            return value;
        }

        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw node.Position.Error("Substitutions nest too deep");
        }

        if (!_resolving.Add(node))
        {
            // A key that refers to itself sees its earlier definitions: path = ${path}":more".
            return node is HoconLayers pending ? MergeLayers(pending, _currentLayer[pending]) : null;
        }

        value = node switch
        {
            HoconLayers layers => MergeLayers(layers, layers.Layers.Count - 1),
            HoconConcatenation concatenation => Concatenate(concatenation),
            _ => Follow((HoconReference)node),
        };
        _resolving.Remove(node);
        return _resolved[node] = value;
    }

    // From the last definition backwards: objects merge, and any other value hides all before it.
    private HoconNode? MergeLayers(HoconLayers node, int last)
    {
        var maps = new List<HoconMap>();
        HoconNode? hiding = null;
        for (int i = last; i >= 0 && hiding is null; i--)
        {
            limits.Charge(1, 0, node.Position);
            _currentLayer[node] = i;
            HoconNode? layer = Resolve(node.Layers[i]);
            if (layer is HoconMap map)
            {
                maps.Add(map);
            }

            hiding = layer is HoconMap { HidesEarlier: false } ? null : layer;
        }

        _currentLayer[node] = last;
        maps.Reverse();
        return maps.Count == 0 ? hiding : MergeMaps(maps, node.Position, hidesEarlier: hiding is not null);
    }

    private HoconMap MergeMaps(List<HoconMap> maps, HoconPosition position, bool hidesEarlier)
    {
        maps.ForEach(map => limits.Charge(map.Fields.Count, map.Fields.Keys.Sum(key => key.Length), position));
        return HoconMap.Of(maps.SelectMany(map => map.Fields), position, hidesEarlier);
    }

    private HoconNode? Follow(HoconReference reference)
    {
        if (++_substitutionDepth > HoconLimits.MaxDepth)
        {
            throw reference.Position.Error($"More than {HoconLimits.MaxDepth} substitutions depend on each other");
        }

        HoconNode? found = reference.Targets.Select(Find).FirstOrDefault(target => target is not null);
        _substitutionDepth--;
        if (found is null && Environment.GetEnvironmentVariable(reference.Name) is { } variable)
        {
            return new HoconText(variable, reference.Position);
        }

        return found switch
        {
            HoconMap { HidesEarlier: true } map => new HoconMap(map.Fields, map.Position),
            null when !reference.IsOptional => throw reference.Position.Error(
                $"${{{reference.Name}}} is neither a setting nor an environment variable, or depends on itself"),
            _ => found,
        };
    }

    private HoconNode? Find(HoconLocation location)
    {
        HoconNode? node = Resolve(location.Root.Value!);
        foreach (string key in location.Path)
        {
            if (node is not HoconMap map || !map.Fields.TryGetValue(key, out node))
            {
                return null;
            }

            limits.Charge(0, key.Length + 1, node.Position);
            node = Resolve(node);
        }

        return node;
    }

    private HoconNode? Concatenate(HoconConcatenation node)
    {
        List<HoconNode> parts = [.. node.Parts.Select(Resolve).OfType<HoconNode>()];
        List<HoconNode> values = parts.FindAll(part => part is not HoconText { IsGap: true });
        if (values.Count == 0)
        {
            return null;
        }

        if (values.TrueForAll(value => value is HoconMap))
        {
            return MergeMaps([.. values.Cast<HoconMap>()], node.Position, hidesEarlier: false);
        }

        if (values.TrueForAll(value => value is HoconList))
        {
            values.ForEach(list => limits.Charge(((HoconList)list).Items.Count, 0, node.Position));
            return new HoconList([.. values.SelectMany(list => ((HoconList)list).Items)], node.Position);
        }

        if (!values.TrueForAll(value => value is HoconText))
        {
            throw node.Position.Error("Strings, lists and objects cannot be joined with each other");
        }

        string[] texts = [.. parts.Select(part => ((HoconText)part).Text)];
        limits.Charge(0, texts.Sum(text => (long)text.Length), node.Position);
        return new HoconText(string.Concat(texts), node.Position);
    }
}
