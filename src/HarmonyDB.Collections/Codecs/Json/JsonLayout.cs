using System.Collections;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace HarmonyDB.Collections;

/// <summary>A value as its JSON contract has it, with the fields that the contract leaves out.</summary>
/// <param name="known">Any shape with the same options.</param>
/// <param name="declared">The declared type. Its shape is made late: a private field's type may have none.</param>
/// <param name="isStored">False for a private field, where no converter can be trusted to restore it.</param>
internal sealed class JsonLayout(Shape known, Type declared, bool isStored = true) : Layout
{
    public override string ChangeRemedy => "Let its constructor or setter keep the value that it is given, write it "
        + "even if it is null or the default, give its type a JsonConverter, or mark it [JsonIgnore].";

    public override string FieldRemedy => "Mark it [JsonInclude] if it is private, declare its classes with "
        + "[JsonDerivedType] if it is abstract, give its owner a JsonConverter, or mark it [JsonIgnore] if it may be "
        + "lost.";

    private Shape Shape => field ??= known.Of(declared);

    public override string TypeRemedy(Type type) => "Declare it with its own type, or " + (declared == typeof(object)
        ? "as a JsonElement."
        : $"add [JsonDerivedType(typeof({type.Name}), \"{type.Name}\")] to {declared.Name}.");

    public override bool Skips(object? value, object? copy) =>
        isStored && (Shape.HasOwnConverter || (value is JsonElement && copy is null));

    public override Layout For(object value, object copy) =>
        value.GetType() == copy.GetType() && !Shape.State.IsScalar && !Shape.IsAnyCollection
            ? Shape.Of(value.GetType()).Layout
            : this;

    public override bool? ScalarEquals(object value, object copy)
    {
        if (value is string or char)
        {
            return value.Equals(copy);
        }

        return Shape.State.IsScalar
            ? value.Equals(copy)
                || JsonSerializer.Serialize(value, Shape.Contract) == JsonSerializer.Serialize(copy, Shape.Contract)
            : null;
    }

    public override bool IsAnyCollection(object value, object copy) => Shape.IsAnyCollection;

    public override Layout? ItemLayout(object value, object copy) =>
        Shape.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary ? Shape.Item.Layout : null;

    public override bool MayReorder(object value, object copy) => Containers.MayReorder(value, copy);

    public override string TextOf(object? value) => JsonSerializer.Serialize(value, known.Contract.Options);

    public override IEnumerable<Part> MembersOf(object value, object copy)
    {
        foreach (ShapeMember member in Shape.Members.Where(member => member.IsStored))
        {
            // What the member's own converter stores is trusted.
            yield return member.Shape is null ? new Part(this, null, null) : PartOf(member, value, copy);
        }

        if (Shape.State.Hidden.Any(Differs))
        {
            FillCaches(value, copy);
        }

        foreach (FieldInfo hidden in Shape.State.Hidden.Where(Differs))
        {
            var layout = new JsonLayout(known, hidden.FieldType, isStored: false);
            yield return new Part(layout, hidden.GetValue(value), hidden.GetValue(copy))
            {
                Name = TypeFields.NameOf(hidden),
                Hidden = hidden,
            };
        }

        bool Differs(FieldInfo hidden) => (hidden.GetValue(value), hidden.GetValue(copy)) switch
        {
            (null, ICollection { Count: 0 }) or (ICollection { Count: 0 }, null) => false,
            var (before, after) => !Equals(before, after),
        };
    }

    public override Problem? Check(object value, object copy)
    {
        if (Shape.State.Instances.FirstOrDefault(f => f.GetValue(null) == value) is { } shared && !value.Equals(copy))
        {
            return new Problem(
                $" is {declared.Name}.{TypeFields.NameOf(shared)}, and would read back as an unequal copy. Make it a "
                + "record or an enum, or give it a JsonConverter that returns the instance. If its owner computes it, "
                + "mark it [JsonIgnore].",
                IsLoss: true);
        }

        if (copy is JsonElement { ValueKind: JsonValueKind.Object } json && json.GetPropertyCount() == 0
            && Shape.Of(value.GetType()).State.Hidden.Any(f => !ShownData.IsEmpty(f.GetValue(value))))
        {
            return new Problem(
                $" is a {value.GetType()}, of which nothing would be stored. Give it public properties, or a "
                + "JsonConverter.",
                IsLoss: true);
        }

        if (Shape.State.Uninitialized.FirstOrDefault(f => f.GetValue(copy) is null && f.GetValue(value) is not null)
            is { } missing)
        {
            return new Problem(
                $".{TypeFields.NameOf(missing)} would read back as null. Give {declared.Name} a constructor without "
                + "parameters, which may be private, or mark one [JsonConstructor].");
        }

        return Containers.LosesComparer(value, copy)
            ? new Problem(
                " has a comparer that a read cannot restore. Use the default comparer, or create the collection with "
                + "this one in the initializer of a property or in its owner's constructor.")
            : null;
    }

    private Part PartOf(ShapeMember member, object value, object copy)
    {
        Func<object, object?> get = member.Property.Get!;
        return new Part(member.Shape!.Layout, get(value), get(copy))
        {
            Name = member.PendingEvents is { } events ? TypeFields.NameOf(events) : member.Name,
            Hidden = member.PendingEvents,
            MayBeRenewed = member.Name == nameof(DictionaryEntry.Key) && TypeFields.IsFramework(declared)
                && known.Contract.Options.DictionaryKeyPolicy is not null,
        };
    }

    // A field may be a cache, which a computed property or the hash code fills.
    private void FillCaches(object value, object copy)
    {
        try
        {
            _ = (TextOf(copy), value.GetHashCode(), copy.GetHashCode());
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The copy does not work without the field.
        }
    }
}
