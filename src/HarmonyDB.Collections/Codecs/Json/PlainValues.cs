using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace HarmonyDB.Collections;

/// <summary>Recognizes the values that a write need not decode and compare.</summary>
internal static class PlainValues
{
    /// <summary>Whether the analysis of its types proves that a serialized value reads back. Most do.</summary>
    public static bool IsCertain(Shape shape, object? value)
    {
        if (value is string text && shape.Type == typeof(string))
        {
            return !CopyComparer.IsCut(text);
        }

        if (value is char character && shape.Type == typeof(char))
        {
            return !char.IsSurrogate(character);
        }

        if (value is null or JsonElement || shape.State.IsScalar)
        {
            return true;
        }

        Type type = value.GetType();
        if (type != shape.Type && !shape.IsAnyCollection)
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
                && (shape.Item.State.IsScalar || AreCertain(shape.Item, Containers.ItemsOf(value)));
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

    private static bool AreCertain(Shape shape, IEnumerable<object?> items) =>
        items.All(item => IsCertain(shape, item));

    private static bool Declares(Shape shape, Type type) => shape.Contract.PolymorphismOptions?.DerivedTypes
        .Any(derived => derived.DerivedType == type && derived.TypeDiscriminator is not null) ?? false;
}
