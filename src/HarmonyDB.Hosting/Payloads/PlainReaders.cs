using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Akka.Actor;
using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>Finds the reader for the manifest of plain JSON. Thread-safe.</summary>
/// <remarks>
/// The manifest is the only stored text that chooses a type, and it may choose only data. A type that was plain can
/// have gained other members since, so this asks less of it than <see cref="PlainType"/> does.
/// </remarks>
internal static class PlainReaders
{
    private static readonly Type[] ActiveTypes =
        [typeof(IDisposable), typeof(IAsyncDisposable), typeof(ActorBase), typeof(Delegate)];

    private static readonly ConcurrentDictionary<Type, ShapeReader> Readers = new();

    private static readonly JsonSerializerOptions Options = new(ValueCodec.JsonOptions)
    {
        TypeInfoResolver = new DefaultJsonTypeInfoResolver()
            .WithAddedModifier(LaterAttributes.Follow)
            .WithAddedModifier(RefuseUntypedValues),
    };

    public static Shape ShapeOf(Type type) => Shape.Of(type, Options);

    /// <exception cref="SerializationException">The program has no such type, or that is not data.</exception>
    public static ShapeReader Of(string manifest) => Readers.GetOrAdd(
        TypeNames.Resolve(manifest),
        static type => IsData(type)
            ? ShapeOf(type).Reader
            : throw new SerializationException(
                $"The manifest names {type}, which is not created from stored data: it belongs to the platform, holds "
                + "a resource, or has a setter that stores nothing. If it is the right type, and is yours, add "
                + $"[FormerName(\"{type.FullName}\")] to it."));

    private static bool IsData(Type type)
    {
        Type[] arguments = type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments;
        if (!arguments.All(IsData))
        {
            return false;
        }

        if (type.IsArray || type.IsDefined(typeof(FormerNameAttribute), inherit: false))
        {
            return true;
        }

        if (TypeNames.IsPlatform(type.Assembly.GetName()))
        {
            bool isCollection =
                type.IsGenericType && $"{type.Namespace}.".StartsWith("System.Collections.", StringComparison.Ordinal);
            return isCollection || type.IsValueType || type.IsAssignableTo(typeof(ITuple))
                || type == typeof(string) || type == typeof(Uri) || type == typeof(Version);
        }

        return !ActiveTypes.Any(type.IsAssignableTo) && TypeFields.MembersOf(type).All(member =>
            !TypeFields.HasSetterCode(member) || TypeFields.ReadsOwner(member) || LaterAttributes.IsStored(member));
    }

    // Plain JSON has no value of type object, so such a member has had another type. It would become raw JSON.
    private static void RefuseUntypedValues(JsonTypeInfo contract)
    {
        foreach (JsonPropertyInfo property in contract.Properties.Where(each => each.PropertyType == typeof(object)))
        {
            property.CustomConverter ??= new NoUntypedValue();
        }

        if (contract.ElementType == typeof(object))
        {
            contract.OnDeserialized += items =>
            {
                if (Containers.ItemsOf(items).Any(item => item is not null))
                {
                    throw Untyped();
                }
            };
        }
    }

    private static JsonException Untyped() =>
        new("A value is declared as object, and was stored without its class. Give its member the former type.");

    private sealed class NoUntypedValue : JsonConverter<object>
    {
        public override object Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw Untyped();

        public override void Write(Utf8JsonWriter writer, object value, JsonSerializerOptions options) =>
            throw new NotSupportedException("A member of type object is not written as plain JSON.");
    }
}
