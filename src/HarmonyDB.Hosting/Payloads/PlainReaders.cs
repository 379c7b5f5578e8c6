using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Akka.Actor;
using HarmonyDB.Collections;
using Newtonsoft.Json;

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
        TypeInfoResolver = new DefaultJsonTypeInfoResolver().WithAddedModifier(FollowAkkaAttributes),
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
            !TypeFields.HasSetterCode(member) || TypeFields.ReadBy(member).Any());
    }

    // A type with such attributes is written as typed JSON. These two also matter for what it stored before it had
    // them.
    private static void FollowAkkaAttributes(JsonTypeInfo contract)
    {
        if (contract.Kind != JsonTypeInfoKind.Object)
        {
            return;
        }

        foreach (JsonPropertyInfo property in contract.Properties)
        {
            var member = property.AttributeProvider as MemberInfo;
            property.Name = member?.GetCustomAttribute<JsonPropertyAttribute>()?.PropertyName ?? property.Name;
        }

        foreach (MethodInfo callback in TypeFields.MembersOf(contract.Type).OfType<MethodInfo>().Reverse()
            .Where(method => method.IsDefined(typeof(OnDeserializedAttribute))))
        {
            contract.OnDeserialized += value => callback.Invoke(value, [default(StreamingContext)]);
        }
    }
}
