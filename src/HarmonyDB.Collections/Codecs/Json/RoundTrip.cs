using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace HarmonyDB.Collections;

/// <summary>Decides whether a value reads back as it was written.</summary>
internal sealed class RoundTrip
{
    private const string Changed = "would read back with another value. Let its constructor or setter keep the value "
        + "that it is given, write it even if it is null or the default, or mark it [JsonIgnore].";

    private const string NotStored = "would not be restored by a read. Mark it [JsonInclude] if it is private, declare "
        + "its classes with [JsonDerivedType] if it is abstract, give its owner a JsonConverter, or mark it "
        + "[JsonIgnore] if it may be lost.";

    // The objects that are being compared. A reference back to one of them ends a cycle.
    private readonly HashSet<object> _visited = new(ReferenceEqualityComparer.Instance);

    /// <summary>Whether the analysis of its types proves that a serialized value reads back. Most do.</summary>
    public static bool IsCertain(Shape shape, object? value)
    {
        if (value is string text && shape.Type == typeof(string))
        {
            return !text.AsSpan().ContainsAnyInRange('\uD800', '\uDFFF')
                || Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) == text;
        }

        if (value is null or JsonElement || shape.State.IsScalar)
        {
            return true;
        }

        Type type = value.GetType();
        if (type != shape.Type && !IsAnyCollection(shape))
        {
            return Declares(shape, type) && IsCertain(shape.Of(type), value);
        }

        if (!shape.State.IsPlain)
        {
            return false;
        }

        if (shape.Kind != JsonTypeInfoKind.Object)
        {
            return Containers.CustomComparer(value) is null
                && (shape.Item.State.IsScalar || AreCertain(shape.Item, ItemsOf(value)));
        }

        foreach (ShapeMember member in shape.Members)
        {
            if (member.Shape is { State.IsScalar: false } inner && !IsCertain(inner, member.Property.Get!(value)))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The path, the problem and the remedy of a difference from the decoded copy; null if none.</summary>
    public static string? Difference(Shape shape, object value, object? copy) =>
        new RoundTrip().Compare(shape, value, copy);

    private static bool AreCertain(Shape shape, IEnumerable<object?> items) =>
        items.All(item => IsCertain(shape, item));

    private static bool Declares(Shape shape, Type type) => shape.Contract.PolymorphismOptions?.DerivedTypes
        .Any(derived => derived.DerivedType == type && derived.TypeDiscriminator is not null) ?? false;

    // IReadOnlyList<T> and the like promise their items, and no class.
    private static bool IsAnyCollection(Shape shape) =>
        shape is { Kind: JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary, Type.IsAbstract: true };

    // Memory<T> is the collection that cannot be enumerated.
    private static IEnumerable<object?> ItemsOf(object collection) =>
        (collection as IEnumerable ?? (IEnumerable)collection.GetType().GetMethod("ToArray")!.Invoke(collection, null)!)
        .Cast<object?>();

    private static string JsonOf(Shape shape, object? value) =>
        value is null ? "" : JsonSerializer.Serialize(value, shape.Contract);

    private string? Compare(Shape shape, object? value, object? copy)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (value == copy || shape.HasOwnConverter || (value is JsonElement && copy is null))
        {
            return null;
        }

        if (value is null || copy is null)
        {
            return $" {Changed}";
        }

        if (value is string && copy is string)
        {
            return value.Equals(copy) ? null
                : IsCertain(shape, value) ? $" {Changed}"
                : " has half of a surrogate pair. Cut text between whole characters, or store it as bytes.";
        }

        if (shape.State.IsScalar)
        {
            return value.Equals(copy) || JsonOf(shape, value) == JsonOf(shape, copy) ? null : $" {Changed}";
        }

        Type type = value.GetType();
        if (type != shape.Type && !IsAnyCollection(shape) && type == copy.GetType())
        {
            return Compare(shape.Of(type), value, copy);
        }

        if (type != copy.GetType() && !IsAnyCollection(shape))
        {
            return $" is a {type}, and would read back as a {copy.GetType()}. Declare it with its own type, or "
                + (shape.Type == typeof(object)
                    ? "as a JsonElement."
                    : $"add [JsonDerivedType(typeof({type.Name}), \"{type.Name}\")] to {shape.Type.Name}.");
        }

        if (shape.Kind == JsonTypeInfoKind.None || !_visited.Add(value))
        {
            return null;
        }

        string? difference =
            (shape.Kind == JsonTypeInfoKind.Object
                ? CompareMembers(shape, value, copy)
                : CompareItems(shape, value, copy))
            ?? CompareFields(shape, value, copy);

        // Where references are preserved, an object has one copy, and a second visit would only take time.
        if (difference is not null || shape.Contract.Options.ReferenceHandler is null)
        {
            _visited.Remove(value);
        }

        return difference;
    }

    private string? CompareMembers(Shape shape, object value, object copy)
    {
        foreach (ShapeMember member in shape.Members)
        {
            if (member.Shape is { } inner
                && Compare(inner, member.Property.Get!(value), member.Property.Get(copy)) is { } difference)
            {
                return $".{member.Name}{difference}";
            }
        }

        return null;
    }

    private string? CompareFields(Shape shape, object value, object copy)
    {
        if (shape.State.Instances.FirstOrDefault(f => f.GetValue(null) == value) is { } shared && !value.Equals(copy))
        {
            return $" is {shape.Type.Name}.{TypeFields.NameOf(shared)}, and would read back as an unequal copy. Make "
                + "it a record or an enum, or give it a JsonConverter that returns the instance.";
        }

        if (shape.State.Uninitialized.FirstOrDefault(f => f.GetValue(copy) is null && f.GetValue(value) is not null)
            is { } missing)
        {
            return $".{TypeFields.NameOf(missing)} would read back as null. Give {shape.Type.Name} a constructor "
                + "without parameters, which may be private, or mark one [JsonConstructor].";
        }

        if (shape.State.Hidden.FirstOrDefault(Differs) is not { } lost)
        {
            return null;
        }

        // The field may be a cache, which a computed property or the hash code fills.
        try
        {
            _ = (JsonOf(shape, copy), value.GetHashCode(), copy.GetHashCode());
            lost = shape.State.Hidden.FirstOrDefault(Differs);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The copy does not work without the field.
        }

        return lost is null ? null : $".{TypeFields.NameOf(lost)} {NotStored}";

        bool Differs(FieldInfo field)
        {
            (object? before, object? after) = (field.GetValue(value), field.GetValue(copy));
            if (before is null || after is null)
            {
                return (before ?? after) is not (null or ICollection { Count: 0 });
            }

            return !before.Equals(after) && shape.Of(field.FieldType) switch
            {
                { HasOwnConverter: true } opaque => JsonOf(opaque, before) != JsonOf(opaque, after),
                var inner => Compare(inner, before, after) is not null,
            };
        }
    }

    private string? CompareItems(Shape shape, object value, object copy)
    {
        bool isKeyed = Containers.HasComparer(copy.GetType());
        if (isKeyed && Containers.CustomComparer(value) is { } comparer
            && !(Containers.CustomComparer(copy) is { } kept
                && (comparer is StringComparer ? comparer.Equals(kept) : comparer.GetType() == kept.GetType())))
        {
            return " has a comparer that a read cannot restore. Use the default comparer, or create the collection "
                + "with this one in the initializer of a property or in its owner's constructor.";
        }

        object?[] items = [.. ItemsOf(value)];
        object?[] copies = [.. ItemsOf(copy)];
        if (items.Length != copies.Length)
        {
            return $" {Changed}";
        }

        string? difference = InOrder(items, copies);
        return difference is not null && (isKeyed || copy is IDictionary)
            ? InOrder(Sorted(items), Sorted(copies))
            : difference;

        string? InOrder(object?[] left, object?[] right) => left
            .Select((item, i) => Compare(shape.Item, item, right[i]) is { } found ? $"[{i}]{found}" : null)
            .FirstOrDefault(found => found is not null);

        object?[] Sorted(object?[] all) => [.. all.OrderBy(item => JsonOf(shape.Item, item), StringComparer.Ordinal)];
    }
}
