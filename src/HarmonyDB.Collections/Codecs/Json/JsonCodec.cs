using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace HarmonyDB.Collections;

/// <summary>Stores a value as JSON, and rejects one that would not read back as it was written.</summary>
internal sealed class JsonCodec<T>(JsonSerializerOptions options) : IValueCodec<T>, IMergingCodec
{
    private readonly Lazy<bool> _hasMembers = new(() => ContainsObjects(Shape.Of(typeof(T), options), []));

    public string Name => ValueCodec.JsonName;

    public bool HasMembers => _hasMembers.Value;

    private Shape Shape => field ??= Shape.Of(typeof(T), options);

    private JsonTypeInfo<T> Contract => field ??= (JsonTypeInfo<T>)Shape.Contract.Options.GetTypeInfo(typeof(T));

    public byte[] Encode(T value)
    {
        object boxed = value ?? throw new ArgumentNullException(nameof(value));
        byte[] json;
        string? difference;
        try
        {
            json = JsonSerializer.SerializeToUtf8Bytes(value, Contract);
            difference = RoundTrip.IsCertain(Shape, boxed) && !json.AsSpan().SequenceEqual("null"u8)
                ? null
                : RoundTrip.Difference(Shape, boxed, Decode(json));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new NotSupportedException(
                $"A {typeof(T)} cannot be stored. {e.Message} Declare the classes of an interface or base class with "
                + "[JsonDerivedType] and a name, give the member's type a JsonConverter, or mark it [JsonIgnore].",
                e);
        }

        return difference is null
            ? json
            : throw new NotSupportedException($"A {typeof(T)} cannot be stored: ${difference}");
    }

    public T Decode(ReadOnlySpan<byte> bytes) => HasMembers && UnknownMembers.AreAll(Shape, bytes)
        ? throw new JsonException(
            $"The value has no member in common with {typeof(T)}. Read it as the type that wrote it, or give renamed "
            + "properties their stored names with [JsonPropertyName].")
        : JsonSerializer.Deserialize(bytes, Contract) ?? throw new JsonException("The value is null.");

    public byte[] KeepUnknownMembers(ReadOnlySpan<byte> stored, byte[] replacement) =>
        UnknownMembers.Keep(Shape, stored, replacement);

    private static bool ContainsObjects(Shape shape, HashSet<Shape> outer) => shape.Kind == JsonTypeInfoKind.Object
        || (shape.Kind != JsonTypeInfoKind.None && outer.Add(shape) && ContainsObjects(shape.Element, outer));
}
