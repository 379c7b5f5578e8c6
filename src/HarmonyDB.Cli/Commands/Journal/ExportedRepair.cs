using System.Text.Json.Serialization;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary>A <see cref="RepairRecord"/> in an export. Its names are part of the format.</summary>
internal sealed record ExportedRepair
{
    public required long Number { get; init; }

    public required DateTimeOffset Time { get; init; }

    public required string? Kind { get; init; }

    public string? Reason { get; init; }

    public string? User { get; init; }

    public string? Operator { get; init; }

    public string? Rewrite { get; init; }

    public long RewriteThrough { get; init; }

    public string? Stream { get; init; }

    public long SequenceNumber { get; init; }

    public long Position { get; init; }

    public long LastPosition { get; init; }

    public long Events { get; init; }

    public long DeletedSnapshots { get; init; }

    /// <summary>Whether <see cref="ToRecord"/> can convert it.</summary>
    [JsonIgnore]
    public bool IsValid => Number > 0 && Reason is { Length: > 0 } && KindOf(Kind) is not null;

    public static ExportedRepair Of(RepairRecord record) => new()
    {
        Number = record.Number,
        Time = record.Time,
        Kind = RepairReport.NameOf(record.Kind),
        Reason = record.Reason,
        User = record.User,
        Operator = record.Operator,
        Rewrite = record.Rewrite,
        RewriteThrough = record.RewriteThrough,
        Stream = record.Stream,
        SequenceNumber = record.SequenceNumber,
        Position = record.Position,
        LastPosition = record.LastPosition,
        Events = record.Events,
        DeletedSnapshots = record.DeletedSnapshots,
    };

    public RepairRecord ToRecord() => new(Number, Time, KindOf(Kind)!.Value, Reason!)
    {
        User = User ?? "",
        Operator = Operator ?? "",
        Rewrite = Rewrite ?? "",
        RewriteThrough = RewriteThrough,
        Stream = Stream ?? "",
        SequenceNumber = SequenceNumber,
        Position = Position,
        LastPosition = LastPosition,
        Events = Events,
        DeletedSnapshots = DeletedSnapshots,
    };

    private static RepairKind? KindOf(string? name) => Enum.GetValues<RepairKind>()
        .Cast<RepairKind?>().FirstOrDefault(kind => RepairReport.NameOf(kind!.Value) == name);
}
