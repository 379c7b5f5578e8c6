using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace HarmonyDB.Collections;

/// <summary>Compares the fields of a type with its contract, to find what a read might not restore.</summary>
internal sealed class TypeState
{
    public TypeState(Shape shape)
    {
        if (shape.Kind == JsonTypeInfoKind.None)
        {
            bool isText = shape.Type == typeof(string) || shape.Type == typeof(char);
            IsPlain = IsScalar = shape.HasOwnConverter || (!isText && shape.Type != typeof(object));
            return;
        }

        MemberInfo[] members = [.. TypeFields.MembersOf(shape.Type)];
        ShapeMember[] stored = [.. shape.Members.Where(member => member.IsStored)];
        IEnumerable<FieldInfo> others = members.OfType<FieldInfo>().Except(stored.SelectMany(FieldsOf));
        if (shape.Kind != JsonTypeInfoKind.Object)
        {
            // A collection's private fields hold its items. Its JSON has no place for properties.
            others = others.Where(field =>
                !TypeFields.IsFramework(field.DeclaringType!) && (field.IsPublic || field.Name.StartsWith('<')));
        }

        HashSet<FieldInfo> ignored = [.. members.Where(member => IsLeftOut(shape, member)).SelectMany(ExposedBy)];
        FieldInfo[] leftOut = [.. others.Where(field => !TypeFields.HoldsNoData(field.FieldType))];
        Hidden = [.. leftOut.Except(ignored)];
        LeavesOutFields = leftOut is not [];
        if (shape.Contract.CreateObject is not null && !shape.Type.IsValueType
            && shape.Type.GetConstructor(TypeFields.Declared, []) is null)
        {
            Uninitialized = [.. others.Except(Hidden).Where(field => field.IsInitOnly)];
        }

        if (shape.Kind == JsonTypeInfoKind.Object && shape.Contract.ConstructorAttributeProvider is null)
        {
            Instances = TypeFields.InstancesOf(shape.Type);
        }

        IsPlain = Hidden.Length + Uninitialized.Length + Instances.Length == 0
            && shape.Contract is { OnDeserialized: null, Options.ReferenceHandler: null }
            && (shape.Kind == JsonTypeInfoKind.Object
                ? Contracts.CanCreate(shape.Contract) && stored.All(member => IsCopied(shape.Contract, member))
                : TypeFields.IsFramework(shape.Type) && CanRead(shape));
    }

    /// <summary>Whether a value reads back if its members or items do.</summary>
    public bool IsPlain { get; }

    /// <summary>Whether every value reads back.</summary>
    public bool IsScalar { get; }

    /// <summary>Whether any field with data is not stored, on purpose or not.</summary>
    public bool LeavesOutFields { get; }

    /// <summary>The fields that are neither stored nor ignored.</summary>
    public FieldInfo[] Hidden { get; } = [];

    /// <summary>The ignored read-only fields of a class that is created without a constructor.</summary>
    public FieldInfo[] Uninitialized { get; } = [];

    /// <inheritdoc cref="TypeFields.InstancesOf"/>
    public FieldInfo[] Instances { get; } = [];

    // A view may show only a part of its field, so that field counts as hidden.
    private static IEnumerable<FieldInfo> FieldsOf(ShapeMember member) =>
        member.Property.CustomConverter is not null
        || TypeFields.ReturnedBy(member.Property.AttributeProvider) is not null
            ? TypeFields.ReadBy(member.Property.AttributeProvider)
            : member.Property.AttributeProvider is PropertyInfo { CanWrite: true } property ? ExposedBy(property) : [];

    // Ignoring IsEmpty must not excuse the loss of the list that it reads.
    private static IEnumerable<FieldInfo> ExposedBy(MemberInfo member) => TypeFields.ReadBy(member).Where(field =>
        member is not PropertyInfo { PropertyType: var type }
        || (Nullable.GetUnderlyingType(field.FieldType) ?? field.FieldType).IsAssignableTo(type)
        || (Containers.ItemTypeOf(type) is { } item && item == Containers.ItemTypeOf(field.FieldType)));

    // A public member that the contract does not write was removed by the program's resolver.
    private static bool IsLeftOut(Shape shape, MemberInfo member) =>
        Contracts.IsIgnored(member) || member.IsDefined(typeof(NonSerializedAttribute))
        || (shape.Kind == JsonTypeInfoKind.Object
            && (member is FieldInfo { IsPublic: true }
                || (member is PropertyInfo { GetMethod.IsPublic: true } property
                    && property.GetIndexParameters() is []))
            && !shape.Members.Any(known => known.Name == member.Name && known.Property.Get is not null));

    private static bool IsCopied(JsonTypeInfo contract, ShapeMember member)
    {
        JsonPropertyInfo property = member.Property;
        JsonObjectCreationHandling creation = property.ObjectCreationHandling
            ?? contract.PreferredPropertyObjectCreationHandling ?? contract.Options.PreferredObjectCreationHandling;
        return member.IsAlwaysWritten && creation == JsonObjectCreationHandling.Replace
            && TypeFields.ReturnedBy(property.AttributeProvider) is { } field
            && (field.FieldType == property.PropertyType || field.FieldType.Name == typeof(List<>).Name)
            && (property.AssociatedParameter is { IsMemberInitializer: false } parameter
                ? contract.ConstructorAttributeProvider is ConstructorInfo constructor
                    && TypeFields.Assigns(constructor, parameter.Position, field)
                : !TypeFields.HasSetterCode(property.AttributeProvider));
    }

    private static bool CanRead(Shape collection)
    {
        try
        {
            string empty = collection.Kind == JsonTypeInfoKind.Dictionary ? "{}" : "[]";
            return JsonSerializer.Deserialize(empty, collection.Contract) is not null;
        }
        catch (NotSupportedException)
        {
            return false;
        }
    }
}
