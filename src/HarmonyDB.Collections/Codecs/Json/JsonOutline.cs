using System.Reflection;
using System.Text.Json.Serialization.Metadata;

namespace HarmonyDB.Collections;

/// <summary>What System.Text.Json expects in the JSON of a type.</summary>
internal sealed class JsonOutline(Shape shape) : Outline(shape.Type, shape.NameComparer)
{
    public override OutlineMember[]? Members => field ??=
        shape is { Kind: JsonTypeInfoKind.Object } ? Array.ConvertAll(shape.Members, Describe) : null;

    public override Outline? Element =>
        shape.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary ? shape.Element.Outline : null;

    public override Outline? Key => shape.Key?.Outline;

    public override string? Discriminator => shape.Discriminator;

    public override Outline? Derived(string name) => shape.Derived(name)?.Outline;

    protected override IEnumerable<string> StoredAs(string name) =>
        [name, shape.Contract.Options.PropertyNamingPolicy?.ConvertName(name) ?? name];

    // A type that collects unknown members loses none of them.
    private OutlineMember Describe(ShapeMember member) =>
        new(member.Name, member.Property.Name, member.Property.PropertyType, () => member.Shape?.Outline)
        {
            FormerNames = FormerNamesOf(member.Property.AttributeProvider as MemberInfo),
            IsExpected = member.IsAlwaysWritten && !shape.HandlesUnknownMembers,
            IsNullable = IsNullable(member.Property.AttributeProvider as MemberInfo),
            IsOnlyRead = member.Property is { Get: null, Set: not null },
            IsParameter = member.Property.AssociatedParameter is { IsMemberInitializer: false },
        };
}
