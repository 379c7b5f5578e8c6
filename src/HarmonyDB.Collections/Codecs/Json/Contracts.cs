using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace HarmonyDB.Collections;

/// <summary>Completes the contracts of System.Text.Json, so that it reads the members that it writes.</summary>
internal static class Contracts
{
    // Events in a read-only list of objects would come back as JSON elements, and be published again.
    private static readonly Func<object, object?, bool> HasNoPendingEvents = (_, list) =>
        list is null
        || Containers.ItemsOf(list).All(item => item is null)
        || Containers.ItemsOf(list).Any(item => item is JsonElement);

    /// <summary>A copy of the options with completed contracts. The given converters and resolver come first.</summary>
    public static JsonSerializerOptions Complete(JsonSerializerOptions given)
    {
        given.MakeReadOnly(populateMissingResolver: true);
        var resolver = JsonTypeInfoResolver.Combine(given.TypeInfoResolver, new DefaultJsonTypeInfoResolver());
        var options = new JsonSerializerOptions(given)
        {
            IncludeFields = true,
            NumberHandling = given.NumberHandling | JsonNumberHandling.AllowNamedFloatingPointLiterals,
            Converters = { new ContainerConverters(), new BigIntegerConverter() },
            TypeInfoResolver = resolver
                .WithAddedModifier(AddConstructor)
                .WithAddedModifier(KeepComparers)
                .WithAddedModifier(contract => AddSetters(contract, resolver))
                .WithAddedModifier(UnknownMemberCounter.AddTo),
        };
        options.MakeReadOnly();
        return options;
    }

    /// <summary>Whether a member is both written and read.</summary>
    public static bool IsStored(JsonPropertyInfo property) =>
        property.Get is not null && (property.Set is not null || property.AssociatedParameter is not null)
        && !IsIgnored(property.AttributeProvider);

    public static bool IsIgnored(ICustomAttributeProvider? member) =>
        (member as MemberInfo)?.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition
            is JsonIgnoreCondition.Always or JsonIgnoreCondition.WhenWriting or JsonIgnoreCondition.WhenReading;

    /// <summary>The field of a member that is not written while it holds pending events; null for others.</summary>
    public static FieldInfo? PendingEventsOf(JsonPropertyInfo property) =>
        property.ShouldSerialize == HasNoPendingEvents ? BackingFieldOf(property) : null;

    public static bool CanCreate(JsonTypeInfo contract) => contract.CreateObject is not null
        || (contract.ConstructorAttributeProvider is ConstructorInfo constructor && !contract.Type.IsAbstract
            && constructor.GetParameters().Length
                == contract.Properties.Count(p => p.AssociatedParameter is { IsMemberInitializer: false }));

    private static void AddConstructor(JsonTypeInfo contract)
    {
        Type type = contract.Type;
        if (contract.Kind == JsonTypeInfoKind.Object && !type.IsAbstract && !TypeFields.IsFramework(type)
            && !CanCreate(contract))
        {
            contract.CreateObject = type.GetConstructor(TypeFields.Declared, []) is { } constructor
                ? () => constructor.Invoke(null)
                : RecordCreator(type) ?? (() => RuntimeHelpers.GetUninitializedObject(type));
        }
    }

    // A record with several constructors is filled member by member. Its primary constructor runs first, with its
    // defaults, so that a member which is not stored yet gets its default or its initializer.
    private static Func<object>? RecordCreator(Type type)
    {
        MethodInfo? deconstruct = type.GetMethods(TypeFields.Declared).FirstOrDefault(method =>
            method.Name == "Deconstruct" && method.IsDefined(typeof(CompilerGeneratedAttribute)));
        ConstructorInfo? primary = deconstruct is null
            ? null
            : type.GetConstructor(
                [.. deconstruct.GetParameters().Select(each => each.ParameterType.GetElementType()!)]);

        // An ignored member would keep what its initializer has computed from those defaults.
        if (primary is null || TypeFields.MembersOf(type).Any(IsIgnored))
        {
            return null;
        }

        object?[] defaults = [.. primary.GetParameters().Select(each => each.HasDefaultValue ? Type.Missing : null)];
        try
        {
            Create();
            return Create;
        }
        catch (TargetInvocationException)
        {
            return null;
        }

        object Create() => primary.Invoke([.. defaults]);
    }

    private static void KeepComparers(JsonTypeInfo contract)
    {
        foreach (JsonPropertyInfo property in contract.Properties.Where(property => property.Set is not null))
        {
            KeepComparer(property);
        }
    }

    private static void KeepComparer(JsonPropertyInfo property)
    {
        Type type = property.PropertyType;
        if (property is { Get: { } get, Set: { } set } && Containers.ItemTypeOf(type) is not null
            && (type.IsInterface || Containers.HasComparer(type))
            && TypeFields.ReturnedBy(property.AttributeProvider) is not null)
        {
            Func<object?, object?, object?> adapt = Containers.Adapter(type);
            property.Set = (owner, value) =>
                set(owner, Containers.CustomComparer(get(owner)) is null ? value : adapt(get(owner), value));
        }
    }

    private static void AddSetters(JsonTypeInfo contract, IJsonTypeInfoResolver resolver)
    {
        IEnumerable<JsonPropertyInfo> unread = contract.Properties.Where(property =>
            property.Get is not null && !IsStored(property) && !IsIgnored(property.AttributeProvider)
            && (property.CustomConverter is not null || IsReadable(property.PropertyType, [])));
        foreach (JsonPropertyInfo property in unread)
        {
            if (property.AttributeProvider is PropertyInfo { CanWrite: true } member)
            {
                property.Set = (owner, value) =>
                    member.SetValue(owner, value, BindingFlags.DoNotWrapExceptions, null, null, null);
                KeepComparer(property);
            }
        }

        // Only one member restores a field. Others that read it are computed.
        HashSet<FieldInfo> taken =
            [.. contract.Properties.Where(IsStored).SelectMany(stored => TypeFields.ReadBy(stored.AttributeProvider))];
        foreach (JsonPropertyInfo property in unread.OrderBy(p => TypeFields.ReturnedBy(p.AttributeProvider) is null))
        {
            if (BackingFieldOf(property) is { } field && !IsIgnored(field) && taken.Add(field))
            {
                property.Set = SetterOf(field, contract.Options);
                if (Containers.ItemTypeOf(field.FieldType) == typeof(object))
                {
                    property.ShouldSerialize ??= HasNoPendingEvents;
                }
            }
        }

        // A member that JSON cannot restore keeps what the constructor gives it, which may well be right.
        bool IsReadable(Type type, HashSet<Type> outer) => resolver.GetTypeInfo(type, contract.Options) switch
        {
            { PolymorphismOptions: not null } => true,
            { ElementType: { } element } => element == typeof(object) || !outer.Add(type) || IsReadable(element, outer),
            { Kind: JsonTypeInfoKind.Object } inner =>
                TypeFields.IsFramework(type) ? CanCreate(inner) : !type.IsAbstract,
            var inner => inner?.Converter.GetType() != JsonMetadataServices.ObjectConverter.GetType(),
        };
    }

    private static FieldInfo? BackingFieldOf(JsonPropertyInfo property)
    {
        FieldInfo? field = TypeFields.ReturnedBy(property.AttributeProvider);
        if (Containers.ItemTypeOf(property.PropertyType) is not { } item)
        {
            return field?.FieldType == property.PropertyType ? field : null;
        }

        field ??= property.AttributeProvider is PropertyInfo member ? TypeFields.ViewedBy(member) : null;
        return field is not null && Containers.ItemTypeOf(field.FieldType) == item ? field : null;
    }

    private static Action<object, object?> SetterOf(FieldInfo field, JsonSerializerOptions options)
    {
        Type type = field.FieldType;
        if (Containers.ItemTypeOf(type) is null)
        {
            return field.SetValue;
        }

        // A field may have another collection type than its property. JSON converts between any two.
        Func<object?, object?, object?> adapt = Containers.Adapter(type);
        return (owner, value) => field.SetValue(owner, value is null
            ? null
            : adapt(field.GetValue(owner), value)
                ?? JsonSerializer.Deserialize(JsonSerializer.SerializeToUtf8Bytes(value, options), type, options));
    }
}
