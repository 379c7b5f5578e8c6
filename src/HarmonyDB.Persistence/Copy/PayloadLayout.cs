using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using Akka.Actor;
using HarmonyDB.Collections;

namespace HarmonyDB.Persistence;

/// <summary>An event or a snapshot as all of its fields, whatever its serializer.</summary>
internal sealed class PayloadLayout : Layout
{
    private static readonly ConcurrentDictionary<Type, FieldInfo[]> Fields = new();

    public static PayloadLayout Instance { get; } = new();

    public override bool? ScalarEquals(object value, object copy) => value switch
    {
        byte[] bytes => copy is byte[] others && bytes.AsSpan().SequenceEqual(others),
        string or decimal or Enum or DateTime or DateTimeOffset or Uri => value.Equals(copy),
        MemberInfo or IActorRef or ActorPath or Pointer => value.Equals(copy),
        _ => value.GetType().IsPrimitive ? value.Equals(copy) : null,
    };

    // A serializer may choose another collection type, and its capacity is no data.
    public override bool IsAnyCollection(object value, object copy) => value is IEnumerable && copy is IEnumerable;

    public override Layout? ItemLayout(object value, object copy) => IsAnyCollection(value, copy) ? this : null;

    public override IEnumerable<Part> MembersOf(object value, object copy) =>
        value is IEnumerable || value.GetType() != copy.GetType()
            ? []
            : Fields.GetOrAdd(value.GetType(), static type => [.. TypeFields.MembersOf(type).OfType<FieldInfo>()])
                .Select(field => new Part(this, field.GetValue(value), field.GetValue(copy)) { Name = field.Name });
}
