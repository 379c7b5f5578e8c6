using System.Text;
using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Tools;

namespace HarmonyDB.DataFolder;

/// <summary>All in which a salvaged state may differ from the original. A doubt is never withdrawn.</summary>
internal sealed class Doubts
{
    private const int MaxCauses = 100;

    private readonly List<string> _causes = [];

    public RangeSet Keys { get; } = new();

    /// <summary>By their keys in <see cref="StreamTree.Names"/>.</summary>
    public RangeSet Streams { get; } = new();

    /// <summary>By their ids. The keys of such a lease are in doubt too.</summary>
    public RangeSet Leases { get; } = new();

    /// <summary>The records of repairs, by their keys in <see cref="StreamTree.Repairs"/>.</summary>
    public RangeSet Repairs { get; } = new();

    /// <summary>The journals that have lost events of unknown streams, and how many.</summary>
    public Dictionary<ByteString, long> UntracedEvents { get; } = [];

    /// <summary>The journals in which events of the log may have got other positions.</summary>
    public HashSet<ByteString> ShiftedJournals { get; } = [];

    /// <summary>Later changes may have got other revisions. Null if none has.</summary>
    public long? SureRevision { get; set; }

    /// <summary>The next position of any journal.</summary>
    public bool Positions { get; set; }

    public bool Uploads { get; set; }

    /// <summary>The rules of any journal.</summary>
    public bool Rules { get; set; }

    public bool Sessions { get; set; }

    /// <summary>The users, the roles, and whether authentication is on.</summary>
    public bool Users { get; set; }

    public bool Alarms { get; set; }

    /// <summary>The marks of restores, deleted events and the archive.</summary>
    public bool Bookkeeping { get; set; }

    public bool LacksHistory { get; set; }

    /// <summary>Whether more than the history is affected.</summary>
    public bool Any => Keys.Any || Streams.Any || Leases.Any || Repairs.Any || UntracedEvents.Count > 0
        || Positions || Uploads || Rules || Users || Alarms;

    /// <summary>Bytes in quotes, as text that can neither break a line nor control a terminal.</summary>
    public static string Quote(ReadOnlySpan<byte> bytes) => '"' + string.Concat(bytes.ToArray().Select(
        b => b is >= 0x20 and < 0x7f and not ((byte)'"' or (byte)'\\') ? $"{(char)b}" : $"\\x{b:x2}")) + '"';

    public void AddEverything(string cause)
    {
        if (_causes.Count < MaxCauses)
        {
            _causes.Add(cause);
        }

        Keys.Add(RangeSet.All);
        Streams.Add(RangeSet.All);
        Leases.Add(RangeSet.All);
        Repairs.Add(RangeSet.All);
        Users = true;
    }

    /// <summary>The list for the operator: first what concerns the whole database.</summary>
    public IEnumerable<SalvageLoss> List(bool isAuthOn)
    {
        (bool Holds, SalvageLossKind Kind, string Text)[] general =
        [
            (Users, SalvageLossKind.Users, "Users, roles and permissions may be lost or old. Authentication is "
                + (isAuthOn ? "on." : "OFF, and may have been on: add the user root, and run harmony auth enable.")),
            (Leases.Any, SalvageLossKind.Leases,
                "Leases may be lost or old. A lost lease ends in an hour, with its keys, unless it is renewed."),
            (LacksHistory, SalvageLossKind.History, "The history of the keys is compacted."),
            (SureRevision is not null, SalvageLossKind.Revisions,
                $"Changes after revision {SureRevision} may have other revisions than before."),
            (Rules, SalvageLossKind.Other, "The rules of journals may be lost or old. Check harmony journal rules, "
                + "and adopt the missing ones again."),
            (Alarms, SalvageLossKind.Other, "Alarms may be lost or old."),
            (Bookkeeping, SalvageLossKind.Other, "The records of earlier restores, of deleted events and of the "
                + "archive may be lost. A projection may not notice that it has missed events."),
        ];
        return
        [
            .. _causes.Select(cause => new SalvageLoss(SalvageLossKind.Other, cause)),
            .. general.Where(loss => loss.Holds).Select(loss => new SalvageLoss(loss.Kind, loss.Text)),
            .. ShiftedJournals.Select(journal => OfJournal(
                SalvageLossKind.Positions, journal.Span, "its newest events may have moved. Rebuild its projections.")),
            .. UntracedEvents.Select(lost => OfJournal(
                SalvageLossKind.Streams, lost.Key.Span, $"any stream may lack some of {lost.Value} recent events")),
            .. Repairs.Ranges.Select(OfRepairs).DistinctBy(loss => loss.Journal),
            .. Streams.Ranges.Select(OfStreams),
            .. Keys.Ranges.Select(OfKeys),
        ];
    }

    private static SalvageLoss OfJournal(
        SalvageLossKind kind, ReadOnlySpan<byte> journal, string text, string? stream = null) =>
        new(kind, $"journal {Quote(journal)}: {text}") { Journal = Encoding.UTF8.GetString(journal), Stream = stream };

    // Whether all keys of a range begin with the same journal.
    private static bool IsInOneJournal(LostRange range) => range is { From: { } from, To: { } to }
        && from.Length > from[0]
        && to.AsSpan().SequenceCompareTo(RangeSet.Prefix(from.AsSpan(0, 1 + from[0])).To) <= 0;

    private static SalvageLoss OfRepairs(LostRange range)
    {
        const string Text = "records of repairs may be lost or old. A rewrite without its record runs again, so "
            + "remove the calls of finished rewrites before you start applications.";
        return IsInOneJournal(range)
            ? OfJournal(SalvageLossKind.Repairs, StreamKey.JournalOf(range.From), Text)
            : new(SalvageLossKind.Repairs, $"any journal: {Text}");
    }

    private static SalvageLoss OfStreams(LostRange range)
    {
        if (!IsInOneJournal(range))
        {
            return new(SalvageLossKind.Streams, "any stream of any journal");
        }

        byte[] from = range.From!;
        byte[] name = from[(1 + from[0])..];
        ReadOnlySpan<byte> journal = StreamKey.JournalOf(from);
        return RangeSet.IsKey(range)
            ? OfJournal(SalvageLossKind.Streams, journal, $"stream {Quote(name)}", Encoding.UTF8.GetString(name))
            : OfJournal(SalvageLossKind.Streams, journal, "any stream");
    }

    private static SalvageLoss OfKeys(LostRange range)
    {
        bool isKey = RangeSet.IsKey(range);
        string from = range.From is null ? "" : $" from {Quote(range.From)}";
        string before = range.To is null ? "" : $" before {Quote(range.To)}";
        string text = isKey ? $"key {Quote(range.From)}" : $"any key{from}{before}";
        byte[] end = isKey ? [] : range.To ?? [0];
        return new(SalvageLossKind.Keys, text) { Key = range.From ?? [0], RangeEnd = end };
    }
}
