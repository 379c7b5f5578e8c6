using System.Collections;
using System.Reflection;
using System.Text.Json.Serialization.Metadata;
using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>Finds what plain JSON would lose of a value, although each of its members could read back equal.</summary>
/// <remarks>That is an object with two references to it, and the class behind a declared type.</remarks>
internal struct PlainWalk
{
    private HashSet<object>? _seen;
    private object? _first;
    private bool _copiesRecords;

    /// <param name="shape">The value's type.</param>
    /// <param name="value">The value.</param>
    /// <param name="copiesRecords">Whether two references to an immutable record may read back as two.</param>
    public static bool Fits(Shape shape, object value, bool copiesRecords) =>
        new PlainWalk { _first = value, _copiesRecords = copiesRecords }.FitsInside(shape, value, 0);

    private static bool IsImmutableRecord(Type type) => type.GetMethod("<Clone>$") is not null
        && TypeFields.MembersOf(type).OfType<FieldInfo>().All(field => field.IsInitOnly);

    private static bool IsLeaf(Shape shape) => shape.Kind == JsonTypeInfoKind.None;

    // A read-only interface promises only the items. Behind another one the class matters, as a sorted one's does.
    private static bool MayChangeClass(Type declared, Type actual)
    {
        bool isPlatform = TypeFields.IsFramework(actual) || actual.Name.StartsWith('<');
        return declared.Name.StartsWith("IReadOnly", StringComparison.Ordinal) || declared.Name is "IEnumerable`1"
            ? isPlatform
            : (declared.Name, actual.Name) is ("IList`1" or "ICollection`1", "List`1")
                or ("IDictionary`2", "Dictionary`2") or ("ISet`1", "HashSet`1")
                or ("IImmutableList`1", "ImmutableList`1") or ("IImmutableSet`1", "ImmutableHashSet`1")
                or ("IImmutableDictionary`2", "ImmutableDictionary`2") or ("IImmutableQueue`1", "ImmutableQueue`1")
                or ("IImmutableStack`1", "ImmutableStack`1") or ("FrozenSet`1" or "FrozenDictionary`2", _);
    }

    // Akka.NET's JSON keeps the identity of objects and dictionaries, but not that of lists.
    private static bool HasIdentity(Shape shape, object value) => value is not ValueType && shape.Kind switch
    {
        JsonTypeInfoKind.Object => true,
        JsonTypeInfoKind.Dictionary => value is not IDictionary { IsReadOnly: true },
        _ => false,
    };

    private bool Fits(Shape shape, object? value, int depth)
    {
        if (value is null || IsLeaf(shape))
        {
            return true;
        }

        if (depth > StoredJsonLimits.MaxDepth)
        {
            return false;
        }

        return !HasIdentity(shape, value) || IsNew(value)
            ? FitsInside(shape, value, depth)
            : _copiesRecords && IsImmutableRecord(value.GetType());
    }

    private bool FitsInside(Shape shape, object value, int depth)
    {
        Type type = value.GetType();
        if (type != shape.Type && shape.IsAnyCollection && !MayChangeClass(shape.Type, type))
        {
            return false;
        }

        if (type != shape.Type && !shape.IsAnyCollection)
        {
            return shape.Contract.PolymorphismOptions is not null && FitsInside(shape.Of(type), value, depth);
        }

        if (shape.Kind != JsonTypeInfoKind.Object)
        {
            return IsLeaf(shape) || IsLeaf(shape.Element) || ItemsFit(shape.Item, value, depth);
        }

        foreach (ShapeMember member in shape.Members)
        {
            if (member.Shape is { } inner && !IsLeaf(inner) && !Fits(inner, member.Property.Get!(value), depth + 1))
            {
                return false;
            }
        }

        return true;
    }

    private bool ItemsFit(Shape item, object collection, int depth)
    {
        foreach (object? each in Containers.ItemsOf(collection))
        {
            // The pair of a dictionary is no level in the JSON.
            if (!Fits(item, each, item.Type.Name is "KeyValuePair`2" ? depth : depth + 1))
            {
                return false;
            }
        }

        return true;
    }

    private bool IsNew(object value) =>
        value != _first && (_seen ??= new(ReferenceEqualityComparer.Instance)).Add(value);
}
