using System.Reflection;
using System.Text.Json.Serialization;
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

    // A member that is declared as never null is written even if nulls are left out.
    private static bool IsNeverNull(ShapeMember member) =>
        member is { IsStored: true, Property: { IsGetNullable: false, PropertyType.IsValueType: false } }
        && (member.Property.ShouldSerialize is null
            || member.Property.AttributeProvider?.IsDefined(typeof(JsonIgnoreAttribute), inherit: true) is true);

    // A converter of the member's own hides its value, but still needs today's names of an enum.
    private Outline? ValueOf(ShapeMember member)
    {
        Type type = Nullable.GetUnderlyingType(member.Property.PropertyType) ?? member.Property.PropertyType;
        return (member.IsStored && type.IsEnum ? shape.Of(type) : member.Shape)?.Outline;
    }

    // A type that collects unknown members loses none of them.
    private OutlineMember Describe(ShapeMember member) =>
        new(member.Name, member.Property.Name, member.Property.PropertyType, () => ValueOf(member))
        {
            FormerNames = FormerNamesOf(member.Property.AttributeProvider as MemberInfo),
            IsExpected = (member.IsAlwaysWritten || IsNeverNull(member)) && !shape.HandlesUnknownMembers,
            IsNullable = IsNullable(member.Property.AttributeProvider as MemberInfo),
            IsOnlyRead = member.Property is { Get: null, Set: not null },
            IsParameter = member.Property.AssociatedParameter is { IsMemberInitializer: false },
        };
}
