using System.Reflection;
using HarmonyDB.Collections;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace HarmonyDB.Hosting;

/// <summary>Completes the contracts of Newtonsoft.Json, so that it reads the members that it writes.</summary>
/// <param name="surrogates">Akka.NET's converter for values of type <c>object</c>.</param>
internal sealed class CompleteContracts(JsonConverter surrogates) : DefaultContractResolver
{
    private readonly ValueBox _boxes = new(surrogates);

    protected override JsonContract CreateContract(Type objectType)
    {
        JsonContract contract = base.CreateContract(objectType);
        if (contract is JsonContainerContract container && ElementOf(contract) == typeof(object))
        {
            container.ItemConverter ??= _boxes;
        }

        // The reader refuses an id on a dictionary that it creates from its items, as it does an immutable one.
        if (contract is JsonDictionaryContract && objectType.GetConstructor([]) is null)
        {
            contract.IsReference ??= false;
        }

        return contract;
    }

    protected override JsonProperty CreateProperty(MemberInfo member, MemberSerialization memberSerialization)
    {
        JsonProperty property = base.CreateProperty(member, memberSerialization);
        if (property.PropertyType == typeof(object))
        {
            property.Converter ??= _boxes;
        }

        if (member is PropertyInfo { CanWrite: true })
        {
            property.Writable = true;
        }
        else if (!property.Writable && !ShownData.IsIgnored(member) && TypeFields.ReturnedBy(member) is { } field
            && !ShownData.IsIgnored(field) && !TypeFields.IsFramework(member.DeclaringType!))
        {
            property.Writable = true;
            property.ValueProvider = new ReflectionValueProvider(field);
        }

        if (property is { Writable: true, PropertyType: { } type, ValueProvider: { } provider }
            && Containers.ItemTypeOf(type) is not null && (type.IsInterface || Containers.HasComparer(type))
            && TypeFields.ReturnedBy(member) is not null)
        {
            property.ValueProvider = new ComparerKeeper(provider, Containers.Adapter(type));
        }

        return property;
    }

    /// <summary>The type of a collection's items, or of a dictionary's values; null for other contracts.</summary>
    public static Type? ElementOf(JsonContract contract) => contract switch
    {
        JsonArrayContract array => array.CollectionItemType ?? typeof(object),
        JsonDictionaryContract dictionary => dictionary.DictionaryValueType ?? typeof(object),
        _ => null,
    };

    // Gives the decoded collection the comparer of the one that the owner's initializer has made.
    private sealed class ComparerKeeper(IValueProvider inner, Func<object?, object?, object?> adapt) : IValueProvider
    {
        public object? GetValue(object target) => inner.GetValue(target);

        public void SetValue(object target, object? value)
        {
            object? initial = GetValue(target);
            inner.SetValue(target, Containers.CustomComparer(initial) is null ? value : adapt(initial, value));
        }
    }
}
