using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace HarmonyDB.Collections;

/// <summary>The type of a collection.</summary>
internal enum CollectionKind
{
    /// <summary>A <see cref="HarmonyDictionary{TKey, TValue}"/>.</summary>
    Dictionary,

    /// <summary>A <see cref="HarmonySet{T}"/>.</summary>
    Set,

    /// <summary>A <see cref="HarmonySortedSet{T}"/>.</summary>
    SortedSet,

    /// <summary>A <see cref="HarmonyList{T}"/>.</summary>
    List,

    /// <summary>A <see cref="HarmonyCounter"/>.</summary>
    Counter,

    /// <summary>A <see cref="HarmonySequence"/>.</summary>
    Sequence,

    /// <summary>A work queue.</summary>
    Queue,
}

/// <summary>The state of a stored index.</summary>
internal enum IndexState
{
    /// <summary>Writes maintain it, but older entries may be missing.</summary>
    Building,

    /// <summary>It is complete.</summary>
    Ready,

    /// <summary>Writes ignore it, and its entries are being deleted.</summary>
    Dropping,
}

/// <summary>An index as it is stored.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Key">The type of the indexed value, such as <c>string</c> or <c>string,int</c>.</param>
/// <param name="Unique">Whether at most one entry may have each value.</param>
/// <param name="State">Whether it is complete.</param>
internal sealed record IndexDescriptor(string Name, string Key, bool Unique, IndexState State)
{
    /// <summary>Distinguishes an unfinished build from one that began after the index was dropped.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal Guid Build { get; init; }

    /// <summary>Whether it was complete, and was then found to lack entries.</summary>
    internal bool IsOutdated => State == IndexState.Building && Build == Guid.Empty;
}

/// <summary>The stored definition of a collection. Every write guards its key.</summary>
internal sealed record Descriptor(CollectionKind Kind, string Key = "", string Value = "")
{
    public const int CurrentFormat = 1;

    /// <summary>The format of an ordered queue. Releases before 0.8.0 reject it, and so never write there.</summary>
    public const int OrderedFormat = 2;

    private static readonly JsonSerializerOptions Options = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.KebabCaseLower, allowIntegerValues: false) },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver(),
    };

    [JsonPropertyOrder(-1)]
    public int Format { get; init; } = CurrentFormat;

    public IReadOnlyList<IndexDescriptor> Indexes { get; init; } = [];

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Dropping { get; init; }

    [JsonIgnore]
    public bool IsOrdered => Kind == CollectionKind.Queue && Format == OrderedFormat;

    /// <summary>Decodes the descriptor of a collection.</summary>
    public static Descriptor Parse(string collection, ReadOnlySpan<byte> bytes)
    {
        try
        {
            Descriptor? parsed = JsonSerializer.Deserialize<Descriptor>(bytes, Options);
            return parsed is null || parsed.Indexes.Any(index => index is null)
                ? throw new JsonException("The definition or one of its indexes is null.")
                : parsed.Format == CurrentFormat || parsed.IsOrdered ? parsed
                : throw new JsonException($"It has format {parsed.Format}, which needs a later release.");
        }
        catch (JsonException e)
        {
            throw new CollectionDecodeException(collection, "(definition)", e);
        }
    }

    /// <summary>The name of a kind or a state, as it is stored.</summary>
    public static string NameOf(Enum value) => JsonNamingPolicy.KebabCaseLower.ConvertName(value.ToString());

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, Options);

    public IndexDescriptor? FindIndex(string name) => Indexes.FirstOrDefault(index => index.Name == name);

    public Descriptor With(IndexDescriptor index) => this with { Indexes = [.. Without(index.Name).Indexes, index] };

    public Descriptor Without(string index) => this with { Indexes = [.. Indexes.Where(other => other.Name != index)] };

    public override string ToString() =>
        NameOf(Kind) + (Key.Length > 0 ? $", keys {Key}" : "") + (Value.Length > 0 ? $", values {Value}" : "");
}
