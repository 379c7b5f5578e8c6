using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Text;
using Akka.Actor;
using Akka.Util;
using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>A message for Akka.NET's JSON serializer, as its fields that are not ignored.</summary>
internal sealed class MessageLayout(ActorSystem system) : Layout
{
    private static readonly ConcurrentDictionary<Type, Member[]> Members = new();

    public override string ChangeRemedy => "For Akka.NET's JSON serializer, make it a public property of its exact "
        + "type with a setter or a constructor parameter, or mark it with Newtonsoft.Json's [JsonProperty] or "
        + "[JsonIgnore]. Or bind another serializer.";

    public override bool Skips(object? value, object? copy) => value is Delegate;

    public override bool? ScalarEquals(object value, object copy) => value switch
    {
        string or Enum or ISurrogated => value.Equals(copy),
        IEnumerable or Exception => null,
        _ when !IsFramework(value.GetType()) || value.GetType().IsGenericType => null,
        IComparable => value.Equals(copy),
        _ => value.Equals(copy) || (value.GetType() == copy.GetType() && $"{value}" == $"{copy}"),
    };

    public override bool IsAnyCollection(object value, object copy) =>
        ItemLayout(value, copy) is not null && MembersOf(value.GetType()) is [];

    public override Layout? ItemLayout(object value, object copy) =>
        value is IEnumerable && copy is IEnumerable and not string ? this : null;

    public override bool MayReorder(object value, object copy) => Containers.MayReorder(value, copy);

    public override string TextOf(object? value) =>
        value is null ? "" : Encoding.Latin1.GetString(system.Serialization.Serialize(value));

    public override Problem? Check(object value, object copy) => Containers.LosesComparer(value, copy)
        ? new Problem(" has a comparer that a read cannot restore. Use the default comparer.")
        : null;

    public override IEnumerable<Part> MembersOf(object value, object copy) => MembersOf(value.GetType())
        .Where(member => member.Field.DeclaringType!.IsInstanceOfType(copy))
        .Select(member => new Part(this, member.Field.GetValue(value), member.Field.GetValue(copy))
        {
            Name = TypeFields.NameOf(member.Field),
            Hidden = member.IsHidden ? member.Field : null,
            MayBeRenewed = member.IsInitializedOnly,
        });

    private static bool IsFramework(Type type) => type.Namespace?.Split('.')[0] is "System" or "Newtonsoft";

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
            IsHidden: exposing is [] || isFlag || ShownData.HoldsPendingEvents(type, field),
            IsInitializedOnly: field.IsInitOnly && !hasSetter && !IsFramework(type));
    }

    // The fields of the framework's collections and exceptions are not their content.
    private static IEnumerable<FieldInfo> FieldsOf(Type? type) =>
        type is null || type.Name.StartsWith("<>z", StringComparison.Ordinal)
        || (IsFramework(type) && (!type.IsGenericType || type.IsAssignableTo(typeof(IEnumerable))))
            ? []
            : type.GetFields(TypeFields.Declared).Where(IsState).Concat(FieldsOf(type.BaseType));

    private static bool IsState(FieldInfo field) => !ShownData.IsIgnored(field)
        && !field.DeclaringType!.GetProperties(TypeFields.Declared).Any(property => ShownData.IsIgnored(property)
            && property.Name.Equals(TypeFields.NameOf(field).TrimStart('_'), StringComparison.OrdinalIgnoreCase));

    private sealed record Member(FieldInfo Field, bool IsHidden, bool IsInitializedOnly);
}
