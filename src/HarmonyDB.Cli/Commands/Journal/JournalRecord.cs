using System.Text.Json.Serialization;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary>One line of a journal's export. docs/internals/format.md says which type has which fields.</summary>
internal sealed record JournalRecord
{
    /// <summary>The format of a journal that has no repairs, which every release reads.</summary>
    public const int PlainFormat = 1;

    /// <summary>The format with skipped events and the records of repairs.</summary>
    public const int RepairedFormat = 2;

    /// <summary>What is added to either format if the journal has rules.</summary>
    public const int FormatOfRules = 2;

    /// <summary>The most content in one line. The rest follows in lines of the type <c>data</c>.</summary>
    public const int MaxDataBytes = 768 << 10;

    public required string Type { get; init; }

    [JsonNumberHandling(JsonNumberHandling.Strict)]
    public int? Format { get; init; }

    public string? Stream { get; init; }

    public long? Position { get; init; }

    public long? SequenceNumber { get; init; }

    public long? Timestamp { get; init; }

    public IReadOnlyList<string>? Tags { get; init; }

    /// <summary>True for a skipped event, and otherwise absent.</summary>
    public bool? Skipped { get; init; }

    public ExportedRepair? Repair { get; init; }

    public ExportedRule? Rule { get; init; }

    /// <summary>Only in an undo file: the hash of the content that replaced the event. Null in 0.9.0's.</summary>
    public string? Replacement { get; init; }

    public long? HighestSequenceNumber { get; init; }

    public long? DeletedThrough { get; init; }

    /// <summary>The size of content that takes several lines.</summary>
    public long? Size { get; init; }

    public ReadOnlyMemory<byte>? Data { get; init; }

    public long? Events { get; init; }

    public long? Streams { get; init; }

    public long? Snapshots { get; init; }

    /// <summary>Whether the format of a first line allows skipped events and the records of repairs.</summary>
    [JsonIgnore]
    public bool HasRepairs => Format is RepairedFormat or RepairedFormat + FormatOfRules;

    /// <summary>Whether rules may follow a first line.</summary>
    [JsonIgnore]
    public bool HasRules => Format > RepairedFormat;

    /// <summary>The line of an event, without its data.</summary>
    public static JournalRecord Of(StoredEvent e) => new()
    {
        Type = RecordType.Event,
        Stream = e.Stream,
        Position = e.Position,
        SequenceNumber = e.SequenceNumber,
        Timestamp = e.Timestamp,
        Tags = e.Tags.Count > 0 ? e.Tags : null,
        Skipped = e.IsSkipped ? true : null,
    };
}

/// <summary>The values of <see cref="JournalRecord.Type"/>.</summary>
internal static class RecordType
{
    public const string Journal = "journal";
    public const string Rule = "rule";
    public const string Event = "event";
    public const string Stream = "stream";
    public const string Snapshot = "snapshot";
    public const string Repair = "repair";
    public const string Data = "data";
    public const string End = "end";
}

/// <summary>Reads and writes <see cref="JournalRecord"/>.</summary>
[JsonSerializable(typeof(JournalRecord))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    NumberHandling = JsonNumberHandling.AllowReadingFromString | JsonNumberHandling.WriteAsString,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    AllowDuplicateProperties = false)]
internal sealed partial class JournalJson : JsonSerializerContext;
