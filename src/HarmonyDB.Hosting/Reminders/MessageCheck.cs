using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using Akka.Actor;
using Akka.Serialization;
using Akka.Util;

namespace HarmonyDB.Hosting;

/// <summary>Rejects a message that would not arrive as it was scheduled.</summary>
/// <remarks>
/// Storing it in another format would not help: on its way to another node it passes its Akka.NET serializer anyway.
/// </remarks>
internal sealed class MessageCheck
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, FieldInfo[]> Fields = new();

    private readonly HashSet<object> _compared = new(ReferenceEqualityComparer.Instance);

    /// <summary>Serializes a message, and reads it back.</summary>
    /// <exception cref="NotSupportedException">It cannot be read back, or differs then.</exception>
    public static (int Serializer, string Manifest, byte[] Bytes) Serialize(ActorSystem system, object message)
    {
        Serializer serializer = system.Serialization.FindSerializerFor(message);
        string manifest = Serialization.ManifestFor(serializer, message);
        byte[] bytes;
        string? lost = null;
        try
        {
            bytes = system.Serialization.Serialize(message);
            object copy = system.Serialization.Deserialize(bytes, serializer.Identifier, manifest);

            // What the application's own serializer leaves out is its choice.
            if (serializer is NewtonSoftJsonSerializer)
            {
                // Fills the copy's caches, as the original's were filled.
                system.Serialization.Serialize(copy);
                lost = new MessageCheck().Difference(message, copy);
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new NotSupportedException(
                $"{serializer.GetType().Name} cannot write and read the message {message.GetType()}: {e.Message} Give "
                + "each type one public constructor and settable properties, or bind another Akka.NET serializer.",
                e);
        }

        return lost is null
            ? (serializer.Identifier, manifest, bytes)
            : throw new NotSupportedException(
                $"The message {message.GetType()} would not arrive as it is: Akka.NET's JSON serializer changes "
                + $"{message.GetType().Name}{lost}. Make that a public property of its exact type with a setter or a "
                + "constructor parameter, mark it with Newtonsoft.Json's [JsonProperty] or [JsonIgnore], or bind "
                + "another serializer.");
    }

    private static bool IsFramework(Type type) => type.Namespace?.Split('.')[0] is "System" or "Newtonsoft";

    // The compiler names the field of a property or of a captured parameter <Name>...
    private static string NameOf(FieldInfo field) => field.Name.TrimStart('<').Split('>')[0];

    private static bool IsIgnored(MemberInfo member) => member.GetCustomAttributes().Any(attribute =>
        attribute.GetType().Name is "JsonIgnoreAttribute" or "IgnoreDataMemberAttribute" or "NonSerializedAttribute");

    // The fields of the framework's collections and exceptions are not their content.
    private static FieldInfo[] FieldsOf(Type? type) =>
        type is null || type.Name.StartsWith("<>z", StringComparison.Ordinal)
        || (IsFramework(type) && (!type.IsGenericType || type.IsAssignableTo(typeof(IEnumerable))))
            ? []
            : Fields.GetOrAdd(type, static t => [.. t.GetFields(Declared).Where(IsState), .. FieldsOf(t.BaseType)]);

    private static bool IsState(FieldInfo field) => !IsIgnored(field) && !field.DeclaringType!.GetProperties(Declared)
        .Any(p => p.Name.Equals(NameOf(field).TrimStart('_'), StringComparison.OrdinalIgnoreCase) && IsIgnored(p));

    // The path of the first member that differs, which is empty for the value itself; null if none does.
    private string? Difference(object? value, object? copy)
    {
        if (value is Delegate)
        {
            return null;
        }

        if (value is null or string or Enum or ISurrogated || copy is null)
        {
            return Equals(value, copy) ? null : "";
        }

        Type type = value.GetType();
        if (type != copy.GetType() && (value is not IEnumerable || copy is not IEnumerable || FieldsOf(type) is not []))
        {
            return "";
        }

        if (IsFramework(type) && !type.IsGenericType && value is not (IEnumerable or Exception))
        {
            return value.Equals(copy) || (value is not IComparable && $"{value}" == $"{copy}") ? null : "";
        }

        if (!_compared.Add(value))
        {
            // A cycle.
            return null;
        }

        string? path = FieldsOf(type)
            .Select(f => Difference(f.GetValue(value), f.GetValue(copy)) is { } rest ? $".{NameOf(f)}{rest}" : null)
            .FirstOrDefault(found => found is not null)
            ?? (value is IEnumerable items ? ItemDifference(items, (IEnumerable)copy) : null);
        _compared.Remove(value);
        return path;
    }

    private string? ItemDifference(IEnumerable items, IEnumerable copies)
    {
        bool isUnordered = items is IDictionary || items.GetType().GetInterface("ISet`1") is not null;
        var left = new LinkedList<object?>(copies.Cast<object?>());
        foreach (object? item in items)
        {
            LinkedListNode<object?>? match = left.First;
            while (match is not null && Difference(item, match.Value) is not null)
            {
                match = isUnordered ? match.Next : null;
            }

            if (match is null)
            {
                return left.First is null ? "" : $"[]{Difference(item, left.First.Value)}";
            }

            left.Remove(match);
        }

        return left.Count == 0 ? null : "";
    }
}
