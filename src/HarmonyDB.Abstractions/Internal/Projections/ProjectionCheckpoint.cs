using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace HarmonyDB.Client;

/// <summary>What is fixed for a version of a projection.</summary>
/// <param name="Kind"><c>read-model</c> or <c>external</c>; with <c>+tags</c> if it has several.</param>
/// <param name="Journal">The journal's name.</param>
/// <param name="Tag">The tag of its events; null for all events.</param>
/// <param name="Indexes">Describes a read model's indexes.</param>
internal sealed record ProjectionDefinition(string Kind, string Journal, string? Tag = null, string? Indexes = null)
{
    /// <summary>The <see cref="Kind"/> of a projection whose target is outside the database.</summary>
    public const string External = "external";

    /// <summary>Two or more tags in ordinal order, in place of <see cref="Tag"/>.</summary>
    public IReadOnlyList<string>? Tags { get; init; }

    public bool Matches(ProjectionDefinition other) =>
        this == other with { Tags = Tags } && (Tags ?? []).SequenceEqual(other.Tags ?? []);

    /// <summary>Describes it in messages.</summary>
    public override string ToString()
    {
        string events = Tags is not null ? $"tags \"{string.Join("\", \"", Tags)}\""
            : Tag is not null ? $"tag \"{Tag}\""
            : "all events";
        return $"[{Kind}, journal \"{Journal}\", {events}{(Indexes is null ? "" : $", indexes {Indexes}")}]";
    }
}

/// <summary>The value of a projection's checkpoint key.</summary>
/// <param name="Definition">What is fixed for the version.</param>
/// <param name="ClusterId">The cluster in which it last ran. A restore makes a new cluster.</param>
internal sealed record ProjectionCheckpoint(ProjectionDefinition Definition, ulong ClusterId)
{
    /// <summary>How long an owner may keep its progress over events that wrote nothing to itself.</summary>
    public static readonly TimeSpan MaxDeferral = TimeSpan.FromSeconds(1);

    /// <summary>The position that it began after.</summary>
    public long Start { get; init; }

    /// <summary>How far the <see cref="PreviousVersion"/> had got when it began; null if there was none.</summary>
    public long? PreviousPosition { get; init; }

    /// <summary>How far an older version had got then, if that was further; otherwise null.</summary>
    public long? FurthestPosition { get; init; }

    /// <inheritdoc cref="ProjectionStatus.Position"/>
    public long Position { get; init; }

    /// <summary>The position that an external target has. It is lower after an event that was parked.</summary>
    public long TargetPosition { get; init; }

    /// <summary>A position that the target had while the journal ended before it; null for none.</summary>
    public long? ForeignPosition { get; init; }

    /// <summary>The most events of the next batch, after one that was too slow; null for no limit.</summary>
    public int? BatchLimit { get; init; }

    /// <summary>Whether the journal also keeps the deleted events of <see cref="InternalStreams"/> for it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IncludesInternalEvents { get; init; }

    /// <summary>Whether it has reached the end of the journal once.</summary>
    public bool HasCaughtUp { get; init; }

    /// <inheritdoc cref="ProjectionStatus.MissedPosition"/>
    public long? MissedPosition { get; init; }

    /// <inheritdoc cref="ProjectionStatus.RestoredPosition"/>
    public long? RestoredPosition { get; init; }
}

/// <summary>The stored form of checkpoints and failures. Numbers are strings, for JavaScript's sake.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    NumberHandling = JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(ProjectionCheckpoint))]
[JsonSerializable(typeof(ProjectionFailure))]
[JsonSerializable(typeof(DroppedVersion))]
internal sealed partial class ProjectionJson : JsonSerializerContext
{
    public static byte[] Encode(ProjectionCheckpoint checkpoint) =>
        JsonSerializer.SerializeToUtf8Bytes(checkpoint, Default.ProjectionCheckpoint);

    public static byte[] Encode(ProjectionFailure failure) =>
        JsonSerializer.SerializeToUtf8Bytes(failure, Default.ProjectionFailure);

    public static byte[] Encode(DroppedVersion dropped) =>
        JsonSerializer.SerializeToUtf8Bytes(dropped, Default.DroppedVersion);

    /// <exception cref="InvalidDataException">The value is not such a record.</exception>
    public static DroppedVersion DecodeDropped(KeyValue stored) => Decode(stored, Default.DroppedVersion, "delete it");

    /// <exception cref="InvalidDataException">The value is not a checkpoint.</exception>
    public static ProjectionCheckpoint DecodeCheckpoint(KeyValue stored) =>
        Decode(stored, Default.ProjectionCheckpoint);

    /// <exception cref="InvalidDataException">The value is not a failure.</exception>
    public static ProjectionFailure DecodeFailure(KeyValue stored) => Decode(stored, Default.ProjectionFailure);

    private static T Decode<T>(
        KeyValue stored, JsonTypeInfo<T> type, string remedy = "drop this version of the projection")
    {
        try
        {
            return JsonSerializer.Deserialize(stored.Value.Span, type) ?? throw new JsonException("The value is null.");
        }
        catch (JsonException e)
        {
            throw new InvalidDataException(
                $"The key {Encoding.UTF8.GetString(stored.Key.Span)} was overwritten with another value. Put its "
                + $"previous value back, or {remedy}.",
                e);
        }
    }
}
