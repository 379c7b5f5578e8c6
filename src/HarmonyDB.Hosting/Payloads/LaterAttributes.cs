using System.Reflection;
using System.Runtime.Serialization;
using System.Text.Json.Serialization.Metadata;
using HarmonyDB.Collections;
using Newtonsoft.Json;

namespace HarmonyDB.Hosting;

/// <summary>
/// Makes the reader of plain JSON obey the attributes of Akka.NET's JSON. A type that has them is written as typed
/// JSON, but may have stored plain JSON before it had them.
/// </summary>
internal static class LaterAttributes
{
    public static void Follow(JsonTypeInfo contract)
    {
        if (contract.Kind != JsonTypeInfoKind.Object)
        {
            return;
        }

        foreach (JsonPropertyInfo property in contract.Properties)
        {
            var member = property.AttributeProvider as MemberInfo;
            property.Name = StoredNameOf(member) ?? property.Name;

            // The keyword "required" is a rule for code, and Akka.NET's JSON does not apply it to stored data.
            property.IsRequired &= member?.IsDefined(
                typeof(System.Text.Json.Serialization.JsonRequiredAttribute)) is true;
        }

        foreach (MemberInfo member in TypeFields.MembersOf(contract.Type))
        {
            if (StoredNameOf(member) is { } name && contract.Properties.All(known => known.Name != name))
            {
                AddPrivate(contract, member, name);
            }
        }

        foreach (MethodInfo callback in TypeFields.MembersOf(contract.Type).OfType<MethodInfo>().Reverse()
            .Where(method => method.IsDefined(typeof(OnDeserializedAttribute))))
        {
            contract.OnDeserialized += value => callback.Invoke(value, [default(StreamingContext)]);
        }
    }

    /// <summary>Whether an attribute says that a member is stored.</summary>
    public static bool IsStored(MemberInfo member) => StoredNameOf(member) is not null;

    // Null if no attribute says that it is stored.
    private static string? StoredNameOf(MemberInfo? member) =>
        (member?.GetCustomAttribute<JsonPropertyAttribute>(), member?.GetCustomAttribute<DataMemberAttribute>()) switch
        {
            (null, null) => null,
            var (json, data) => json?.PropertyName ?? data?.Name ?? member!.Name,
        };

    private static void AddPrivate(JsonTypeInfo contract, MemberInfo member, string name)
    {
        if (member is FieldInfo field)
        {
            Add(field.FieldType, field.GetValue, field.SetValue);
        }
        else if (member is PropertyInfo { CanWrite: true } property)
        {
            Add(property.PropertyType, property.CanRead ? property.GetValue : null, property.SetValue);
        }

        void Add(Type type, Func<object, object?>? get, Action<object, object?> set)
        {
            JsonPropertyInfo added = contract.CreateJsonPropertyInfo(type, name);
            (added.AttributeProvider, added.Get, added.Set) = (member, get, set);
            contract.Properties.Add(added);
        }
    }
}
