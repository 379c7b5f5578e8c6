using System.Collections.Concurrent;
using HarmonyDB.Collections;
using Newtonsoft.Json.Serialization;

namespace HarmonyDB.Hosting;

/// <summary>Maps between types and the <c>$type</c> of Akka.NET's JSON. Thread-safe.</summary>
/// <param name="hasBoxes">Whether the name of a scalar or a union means its <see cref="ValueBox"/>.</param>
internal sealed class TypeBinder(bool hasBoxes) : ISerializationBinder
{
    private static readonly ConcurrentDictionary<Type, Type> Readable = new();

    public void BindToName(Type serializedType, out string? assemblyName, out string? typeName)
    {
        Type type = ValueBox.ContentOf(serializedType) ?? ReadableAs(serializedType);
        (assemblyName, typeName) = (type.Assembly.FullName, type.FullName);
    }

    public Type BindToType(string? assemblyName, string typeName)
    {
        Type type = ReadableAs(TypeNames.Resolve(assemblyName is null ? typeName : $"{typeName}, {assemblyName}"));
        return (hasBoxes ? ValueBox.Of(type) : null) ?? type;
    }

    // No reader can create the class of a collection expression, an iterator or a LINQ query.
    private static Type ReadableAs(Type type) => Readable.GetOrAdd(
        type,
        static type => (type.Name.StartsWith('<') || (type.Namespace is "System.Linq" && !type.IsVisible))
            && Containers.ItemTypeOf(type) is { } item
                ? typeof(List<>).MakeGenericType(item)
                : type);
}
