using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.Serialization;
using System.Text;
using Akka.Actor;
using Akka.Util;
using HarmonyDB.Collections;
using Newtonsoft.Json;

namespace HarmonyDB.Hosting;

/// <summary>An event, a snapshot or a message as its fields that are not ignored.</summary>
/// <param name="serialize">Serializes any value, within the limit of depth.</param>
/// <param name="isAkkas">Whether Akka.NET's own JSON must hold it.</param>
internal sealed class FieldLayout(Func<object, byte[]> serialize, bool isAkkas) : Layout
{
    private static readonly ConcurrentDictionary<Type, Member[]> Members = new();
    private static readonly ConcurrentDictionary<Type, FieldInfo[]> Instances = new();

    public override string ChangeRemedy => (isAkkas
        ? "Here it must pass Akka.NET's JSON, which loses a member without a setter or a constructor parameter, a "
            + "null, 0 or false beside an initializer, and the seconds of a TimeOnly. Add the setter, remove the "
            + "initializer, or use a TimeSpan."
        : "Make it a public property with a setter or a constructor parameter, which keeps the value that it is given.")
        + " If it may be lost, mark it [IgnoreDataMember].";

    public override string FieldRemedy =>
        "To store it, mark it with Newtonsoft.Json's [JsonProperty]. If it may be lost, mark it [IgnoreDataMember].";

    public override string TypeRemedy(Type type) => "Put it in a property that is declared with its own type.";

    public override bool Skips(object? value, object? copy) => value is Delegate;

    public override bool? ScalarEquals(object value, object copy) => value switch
    {
        // The reference of an actor that has stopped reads back as another class.
        IActorRef actor when copy is IActorRef other => actor.Equals(other) || actor.Path.Equals(other.Path),
        string or Enum or ISurrogated => value.Equals(copy),
        DateTime time => copy is DateTime other && time == other && time.Kind == other.Kind,
        DateTimeOffset time => copy is DateTimeOffset other && time.EqualsExact(other),
        byte[] bytes when copy is byte[] others => bytes.AsSpan().SequenceEqual(others),
        Uri uri => copy is Uri other && uri.OriginalString == other.OriginalString,

        // The default of an ImmutableArray cannot be enumerated.
        IEnumerable and ValueType when IsFramework(value.GetType()) && value.Equals(copy) => true,
        IEnumerable or Exception => null,
        _ when !IsFramework(value.GetType()) || value.GetType().IsGenericType => null,
        _ => value.GetType() == copy.GetType()
            && (value.Equals(copy) || (value is not IComparable && $"{value}" == $"{copy}")),
    };

    public override bool IsAnyCollection(object value, object copy) =>
        ItemLayout(value, copy) is not null && MembersOf(value.GetType()) is [];

    public override Layout? ItemLayout(object value, object copy) =>
        (value is IEnumerable && copy is IEnumerable and not string)
            || (IsMemory(value.GetType()) && IsMemory(copy.GetType()))
            ? this
            : null;

    public override bool MayReorder(object value, object copy) => Containers.MayReorder(value, copy)
        || (copy is IEnumerable && !IsFramework(copy.GetType()) && copy is not IList);

    public override string TextOf(object? value) => value is null ? "" : Encoding.Latin1.GetString(serialize(value));

    public override Problem? Check(object value, object copy)
    {
        // An instance without data, such as a singleton message, is known by its type.
        FieldInfo[] instances = Instances.GetOrAdd(
            value.GetType(), static type => MembersOf(type) is [] ? [] : TypeFields.InstancesOf(type));
        if (instances.FirstOrDefault(field => field.GetValue(null) == value) is { } shared && !value.Equals(copy))
        {
            return new Problem(
                $" is {value.GetType().Name}.{TypeFields.NameOf(shared)}, and would read back as an unequal copy. Make "
                + "it a record or an enum, or override its Equals.",
                IsLoss: true);
        }

        if (value is Exception thrown && copy is Exception read && thrown.Message != read.Message)
        {
            return new Problem(" would lose its message. Store the message as a string.", IsLoss: true);
        }

        return Containers.LosesComparer(value, copy)
            ? new Problem(
                " has a comparer that a read cannot restore. Use the default comparer, or create the collection with "
                + "this one in the initializer of a property.")
            : null;
    }

    public override IEnumerable<Part> MembersOf(object value, object copy) => MembersOf(value.GetType())
        .Where(member => member.Field.DeclaringType!.IsInstanceOfType(copy))
        .Select(member => new Part(this, member.Field.GetValue(value), member.Field.GetValue(copy))
        {
            Name = member.Name,
            Hidden = member.IsHidden ? member.Field : null,
            MayBeRenewed = member.IsInitializedOnly,
        });

    private static bool IsFramework(Type type) =>
        type.IsArray || type.Namespace?.Split('.')[0] is "System" or "Newtonsoft";

    private static bool IsMemory(Type type) => type.Name is "Memory`1" or "ReadOnlyMemory`1";

    private static Member[] MembersOf(Type type) =>
        Members.GetOrAdd(type, static type => [.. FieldsOf(type).Select(field => Describe(type, field))]);

    private static Member Describe(Type type, FieldInfo field)
    {
        MemberInfo[] exposing =
            [.. ShownData.ReadersOf(type, field).Where(reader => TypeFields.ReturnedBy(reader) == field)];
        bool hasSetter = exposing.Any(member => member is PropertyInfo { CanWrite: true });
        bool isFlag = field.FieldType == typeof(bool) && !hasSetter;
        return new Member(
            field,
            TypeFields.NameOf(field),
            IsHidden: exposing is [] || isFlag || ShownData.HoldsPendingEvents(type, field),
            IsInitializedOnly: field.IsInitOnly && !hasSetter && !IsFramework(type));
    }

    private static IEnumerable<FieldInfo> FieldsOf(Type? type)
    {
        // The fields of the framework's collections and exceptions are not their content.
        if (type is null || type.Name.StartsWith('<') && type.IsAssignableTo(typeof(IEnumerable)) || IsMemory(type)
            || (IsFramework(type) && (!type.IsGenericType || type.IsAssignableTo(typeof(IEnumerable)))))
        {
            return [];
        }

        // Another collection's private fields hold its items, in a structure that depends on its history.
        return type.GetFields(TypeFields.Declared)
            .Where(field => IsState(field) && !(type.IsAssignableTo(typeof(IEnumerable)) && IsPrivate(field)))
            .Concat(FieldsOf(type.BaseType));
    }

    private static bool IsPrivate(FieldInfo field) => !field.IsPublic && !field.Name.StartsWith('<');

    private static bool IsState(FieldInfo field) =>
        !ShownData.IsIgnored(field) && !TypeFields.HoldsNoData(field.FieldType) && !IsNotOptedIn(field)
        && !field.DeclaringType!.GetProperties(TypeFields.Declared).Any(property => ShownData.IsIgnored(property)
            && property.Name.Equals(TypeFields.NameOf(field).TrimStart('_'), StringComparison.OrdinalIgnoreCase));

    // A type that lists its stored members means to leave the others out.
    private static bool IsNotOptedIn(FieldInfo field)
    {
        Type type = field.DeclaringType!;
        bool listsMembers = type.GetCustomAttribute<JsonObjectAttribute>() is { } json
            ? json.MemberSerialization == MemberSerialization.OptIn
            : type.IsDefined(typeof(DataContractAttribute));
        return listsMembers
            && !TypeFields.MembersOf(type).Where(LaterAttributes.IsStored).SelectMany(TypeFields.ReadBy)
                .Contains(field);
    }

    private sealed record Member(FieldInfo Field, string Name, bool IsHidden, bool IsInitializedOnly);
}
