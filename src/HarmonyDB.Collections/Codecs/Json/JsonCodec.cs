using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace HarmonyDB.Collections;

/// <summary>Stores a value as JSON, and checks how it would read back.</summary>
internal sealed class JsonCodec<T>(JsonSerializerOptions options) : IValueCodec<T>, IMergingCodec
{
    private const string Remedy = "Declare the classes of an interface or base class with [JsonDerivedType] and a "
        + "name, give the member's type a JsonConverter, or mark it [JsonIgnore].";

    private readonly Lazy<bool> _hasMembers = new(() => ContainsObjects(Shape.Of(typeof(T), options), []));

    public string Name => ValueCodec.JsonName;

    public bool HasMembers => _hasMembers.Value;

    private Shape Shape => field ??= Shape.Of(typeof(T), options);

    private JsonTypeInfo<T> Contract => field ??= (JsonTypeInfo<T>)Shape.Contract.Options.GetTypeInfo(typeof(T));

    // How an object begins whose first property is this type's first member; empty for other shapes.
    private byte[] OwnStart => field ??=
        Shape.Kind == JsonTypeInfoKind.Object && Shape.Members.FirstOrDefault() is { } first
            ? [.. "{\""u8, .. JsonEncodedText.Encode(first.Property.Name).EncodedUtf8Bytes, (byte)'"']
            : [];

    public byte[] Encode(T value)
    {
        object boxed = value ?? throw new ArgumentNullException(nameof(value));
        byte[] json;
        List<Difference> differences;
        try
        {
            json = Write(value, out bool isComplete);
            if (isComplete && PlainValues.IsCertain(Shape, boxed) && !json.AsSpan().SequenceEqual("null"u8))
            {
                return json;
            }

            differences = CopyComparer.Compare(Shape.Layout, boxed, Decode(json));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new NotSupportedException($"A {typeof(T)} cannot be stored. {e.Message} {Remedy}", e);
        }

        Strictness.OfCaller.Check(typeof(T), differences);
        return json;
    }

    public T Decode(ReadOnlySpan<byte> bytes) =>
        HasMembers && !BeginsAsOwn(bytes) && UnknownMembers.AreAll(Shape, bytes)
            ? throw new JsonException(
                $"The value has no member in common with {typeof(T)}. Read it as the type that wrote it, or give "
                + "renamed properties their stored names with [JsonPropertyName].")
            : Read(bytes) ?? throw new JsonException("The value is null.");

    public byte[] KeepUnknownMembers(ReadOnlySpan<byte> stored, byte[] replacement) =>
        UnknownMembers.Keep(Shape, stored, replacement);

    private static bool ContainsObjects(Shape shape, HashSet<Shape> outer) => shape.Kind == JsonTypeInfoKind.Object
        || (shape.Kind != JsonTypeInfoKind.None && outer.Add(shape) && ContainsObjects(shape.Element, outer));

    private bool BeginsAsOwn(ReadOnlySpan<byte> bytes) => OwnStart.Length > 0 && bytes.StartsWith(OwnStart);

    // The converters of the completed contract hide a cycle from the program's reference handler.
    private byte[] Write(T value, out bool isComplete)
    {
        try
        {
            isComplete = true;
            return JsonSerializer.SerializeToUtf8Bytes(value, Contract);
        }
        catch (JsonException) when (options.ReferenceHandler is not null)
        {
            isComplete = false;
            return JsonSerializer.SerializeToUtf8Bytes(value, options);
        }
    }

    // The completed contract may fail at a read-only member, which System.Text.Json alone leaves to the constructor.
    private T? Read(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return JsonSerializer.Deserialize(bytes, Contract);
        }
        catch (NotSupportedException)
        {
            T plain = JsonSerializer.Deserialize<T>(bytes, options)!;
            if (!JsonElement.DeepEquals(JsonElement.Parse(bytes), JsonSerializer.SerializeToElement(plain, Contract)))
            {
                throw;
            }

            return plain;
        }
    }
}
