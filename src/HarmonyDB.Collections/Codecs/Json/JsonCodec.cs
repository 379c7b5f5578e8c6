using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace HarmonyDB.Collections;

/// <summary>Stores a value as JSON, and checks how it would read back.</summary>
internal sealed class JsonCodec<T>(JsonSerializerOptions options) : IValueCodec<T>, IMergingCodec
{
    private const string Remedy = "Declare the classes of an interface or base class with [JsonDerivedType] and a "
        + "name, give the member's type a JsonConverter, or mark it [JsonIgnore].";

    // The default of System.Text.Json, which release 0.10.0 reads with.
    private const int OldMaxDepth = 64;

    private readonly Lazy<bool> _hasMembers = new(() => ContainsObjects(Shape.Of(typeof(T), options), []));

    public string Name => ValueCodec.JsonName;

    public bool HasMembers => _hasMembers.Value;

    /// <summary>Whether a value may have data that its JSON lacks, such as an ignored member.</summary>
    public bool LeavesOutMembers => Shape.LeavesOutMembers;

    private Shape Shape => field ??= Shape.Of(typeof(T), options);

    private JsonTypeInfo<T> Contract => field ??= (JsonTypeInfo<T>)Shape.Contract.Options.GetTypeInfo(typeof(T));

    public byte[] Encode(T value)
    {
        object boxed = value ?? throw new ArgumentNullException(nameof(value));
        byte[] json;
        List<Difference> differences;
        try
        {
            json = Write(value, out bool isComplete);
            if (WritePolicy.CallerMayNeedOldForm && (Shape.HasEnums || IsDeep(json))
                && WritePolicy.CallerNeedsOldForm())
            {
                json = JsonSerializer.SerializeToUtf8Bytes(value, isComplete ? Shape.Options.Old : options);
            }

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

        WritePolicy.OfCaller.Check(typeof(T), differences);
        return json;
    }

    // Numbers are not boxed.
    public T Decode(ReadOnlySpan<byte> bytes) => typeof(T).IsPrimitive
        ? JsonSerializer.Deserialize(bytes, Contract)!
        : (T)Shape.Reader.Read(bytes);

    public byte[] KeepUnknownMembers(ReadOnlySpan<byte> stored, byte[] replacement) =>
        UnknownMembers.Keep(Shape, stored, replacement);

    private static bool ContainsObjects(Shape shape, HashSet<Shape> outer) => shape.Kind == JsonTypeInfoKind.Object
        || (shape.Kind != JsonTypeInfoKind.None && outer.Add(shape) && ContainsObjects(shape.Element, outer));

    private bool IsDeep(ReadOnlySpan<byte> json)
    {
        if (options.MaxDepth != 0 || json.Count((byte)'{') + json.Count((byte)'[') <= OldMaxDepth)
        {
            return false;
        }

        var reader = new Utf8JsonReader(json, Shape.ReaderOptions);
        while (reader.Read())
        {
            if (reader is { CurrentDepth: >= OldMaxDepth })
            {
                return true;
            }
        }

        return false;
    }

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
            return JsonSerializer.SerializeToUtf8Bytes(value, Shape.Options.Basic);
        }
    }
}
