using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;

namespace HarmonyDB.Collections;

/// <summary>Decides which state a type shows to its users. Only the loss of that is always refused.</summary>
internal static class ShownData
{
    private static readonly ConcurrentDictionary<Type, ILookup<FieldInfo, MemberInfo>> Readers = new();

    /// <summary>Whether there is nothing to lose.</summary>
    public static bool IsEmpty(object? value) => value is null or ""
        || (value is ValueType && value.Equals(RuntimeHelpers.GetUninitializedObject(value.GetType())))
        || value is ICollection { Count: 0 };

    /// <summary>Whether a member has an attribute with which serializers leave it out.</summary>
    public static bool IsIgnored(MemberInfo member) => member.GetCustomAttributes().Any(attribute => attribute switch
    {
        // This one may leave out only nulls and defaults.
        JsonIgnoreAttribute ignore => ignore.Condition is not
            (JsonIgnoreCondition.Never or JsonIgnoreCondition.WhenWritingNull
                or JsonIgnoreCondition.WhenWritingDefault),
        _ => attribute.GetType().Name is "JsonIgnoreAttribute" or "IgnoreDataMemberAttribute"
            or "NonSerializedAttribute",
    });

    /// <summary>The public members of a type that read a field.</summary>
    public static IEnumerable<MemberInfo> ReadersOf(Type type, FieldInfo field) => ReadersOf(type)[field];

    /// <summary>Whether a field is a list that only its owner sets, of items without a declared class.</summary>
    public static bool HoldsPendingEvents(Type owner, FieldInfo field) =>
        Containers.ItemTypeOf(field.FieldType) is { } item && (item.IsAbstract || item == typeof(object))
        && !ReadersOf(owner, field).Any(reader =>
            reader is PropertyInfo { SetMethod.IsPublic: true } or FieldInfo { IsInitOnly: false });

    /// <summary>A member with data that the value's class adds to that of its copy; null if there is none.</summary>
    public static string? LostWithClass(object value, object copy)
    {
        Type kept = copy.GetType();
        if (!kept.IsInstanceOfType(value) && (value, copy) is not (IEnumerable, IEnumerable))
        {
            // A member of type object keeps its data in another form.
            return null;
        }

        return ReadersOf(value.GetType())
            .Where(readers => IsAdded(readers.Key) && !IsEmpty(readers.Key.GetValue(value)))
            .SelectMany(readers => readers)
            .FirstOrDefault(IsLost)?.Name;

        // An override is lost only if the base class computes another result.
        bool IsLost(MemberInfo reader) => kept.GetMember(reader.Name) switch
        {
            [] => true,
            [PropertyInfo { CanWrite: false } computed] when kept.IsInstanceOfType(value) =>
                computed.GetValue(value) is IComparable result and not bool && !result.Equals(computed.GetValue(copy)),
            _ => false,
        };

        bool IsAdded(FieldInfo field) => !field.DeclaringType!.IsAssignableFrom(kept)
            && !TypeFields.IsFramework(field.DeclaringType) && !HoldsPendingEvents(value.GetType(), field);
    }

    /// <summary>Whether a public member tells that the copy of an object lacks a private field's value.</summary>
    public static bool Shows(Part owner, FieldInfo field)
    {
        Type type = owner.Value!.GetType();
        if (TypeFields.IsFramework(type) && Differs(owner, each => each!.ToString()))
        {
            return true;
        }

        return !HoldsPendingEvents(type, field) && ReadersOf(type, field).Any(reader => reader switch
        {
            PropertyInfo flag when flag.PropertyType == typeof(bool) && !field.Name.StartsWith('<') => false,
            PropertyInfo property => Differs(owner, property.GetValue),
            _ => true,
        });
    }

    // A property that changes by itself, as an age does, tells nothing.
    private static bool Differs(Part owner, Func<object?, object?> read)
    {
        string? before = TextOf(owner.Value);
        return before != TextOf(owner.Copy) && before == TextOf(owner.Value);

        string? TextOf(object? each)
        {
            try
            {
                return owner.Layout.TextOf(read(each));
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                return null;
            }
        }
    }

    private static ILookup<FieldInfo, MemberInfo> ReadersOf(Type type) => Readers.GetOrAdd(
        type,
        static type => TypeFields.MembersOf(type)
            .Where(member => IsPublic(member) && !IsIgnored(member))
            .SelectMany(member => TypeFields.ReadBy(member).Distinct(), (member, field) => (member, field))
            .ToLookup(pair => pair.field, pair => pair.member));

    private static bool IsPublic(MemberInfo member) => member is FieldInfo { IsPublic: true }
        || (member is PropertyInfo { GetMethod.IsPublic: true } property && property.GetIndexParameters() is []);
}
