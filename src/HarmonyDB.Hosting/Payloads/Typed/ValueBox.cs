using System.Collections.Concurrent;
using System.Numerics;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;

namespace HarmonyDB.Hosting;

/// <summary>
/// Keeps the type of a value whose JSON has no <c>$type</c>, where it is declared as <c>object</c>. Without that, a
/// GUID would return as a string, an enum as a number, and a union of F# as raw JSON.
/// </summary>
/// <param name="surrogates">Akka.NET's converter, which reads all values of type <c>object</c>.</param>
internal sealed class ValueBox(JsonConverter surrogates) : JsonConverter
{
    private static readonly HashSet<Type> Scalars =
    [
        typeof(byte), typeof(sbyte), typeof(short), typeof(ushort), typeof(uint), typeof(ulong), typeof(char),
        typeof(BigInteger), typeof(Guid), typeof(DateTime), typeof(DateTimeOffset), typeof(DateOnly), typeof(TimeOnly),
        typeof(TimeSpan), typeof(Uri),
    ];

    private static readonly DiscriminatedUnionConverter Unions = new();
    private static readonly ConcurrentDictionary<Type, Type?> Boxes = new();

    /// <summary>The box of a type; null if it needs none. A union's case has that of the union.</summary>
    public static Type? Of(Type type) => Boxes.GetOrAdd(type, static type =>
    {
        if (Unions.CanConvert(type))
        {
            return Of(type.BaseType!) ?? typeof(Box<>).MakeGenericType(type);
        }

        return type.IsEnum || Scalars.Contains(type) ? typeof(Box<>).MakeGenericType(type) : null;
    });

    /// <summary>The value in a box if it needs one, and else the value.</summary>
    public static object Wrap(object value) =>
        Of(value.GetType()) is { } box ? Activator.CreateInstance(box, value)! : value;

    /// <summary>The type inside a box; null for any other type.</summary>
    public static Type? ContentOf(Type type) => type.IsGenericType && type.GetGenericTypeDefinition() == typeof(Box<>)
        ? type.GenericTypeArguments[0]
        : null;

    /// <summary>The content if a value is a box, and else the value.</summary>
    public static object? Unbox(object? value) => value is IBox box ? box.Content : value;

    public override bool CanConvert(Type objectType) => objectType == typeof(object);

    public override void WriteJson(JsonWriter writer, object? value, JsonSerializer serializer) =>
        serializer.Serialize(writer, Wrap(value!));

    public override object? ReadJson(
        JsonReader reader, Type objectType, object? existingValue, JsonSerializer serializer) =>
        Unbox(surrogates.ReadJson(reader, objectType, existingValue, serializer));

    private interface IBox
    {
        object? Content { get; }
    }

    // It is stored under the name of its content's type.
    private record struct Box<T>([property: JsonProperty("$value")] T Value) : IBox
    {
        readonly object? IBox.Content => Value;
    }
}
