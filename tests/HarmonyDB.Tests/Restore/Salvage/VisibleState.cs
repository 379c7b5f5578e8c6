using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using Kind = HarmonyDB.Messages.StreamQuery.Types.Kind;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>All that clients can read of a store, as lines, without what a list of losses excuses.</summary>
internal sealed class VisibleState(ReadTransaction read, IReadOnlyList<SalvageLoss> losses)
{
    public static List<string> Of(Store store, IReadOnlyList<SalvageLoss> losses)
    {
        using ReadTransaction read = store.BeginRead();
        var state = new VisibleState(read, losses);
        return [.. state.Keys(), .. state.Others(), .. StreamTotals.JournalNames(read).SelectMany(state.Streams)];
    }

    private static string Hash(ReadOnlySpan<byte> bytes) => $"{ValueStub.ChecksumOf(bytes):x}";

    private bool Has(SalvageLossKind kind) => losses.Any(loss => loss.Kind == kind);

    private bool IsListed(ReadOnlyMemory<byte> key) => losses.Any(loss =>
        loss.Kind == SalvageLossKind.Keys && RangeBounds.Of(loss.Key.Span, loss.RangeEnd.Span).Contains(key.Span));

    private bool IsListed(SalvageLossKind kind, ByteString journal, ByteString stream) => losses.Any(loss =>
        loss.Kind == kind
        && (loss.Journal is null || loss.Journal == journal.ToStringUtf8())
        && (loss.Stream is null || loss.Stream == stream.ToStringUtf8()));

    private IEnumerable<string> Keys() =>
        from pair in KeyspaceReader.Range(read, new(RangeEnd.FirstKey, RangeEnd.ToLastKey), default).KeyValues
        where !IsListed(pair.Key)
        select $"{Doubts.Quote(pair.Key.Span)}={Hash(pair.Value.Span)} v{pair.Version} lease {pair.Lease}"
            + (Has(SalvageLossKind.Revisions) ? "" : $" {pair.CreateRevision}-{pair.ModRevision}");

    private IEnumerable<string> Others()
    {
        var auth = AuthState.Read(read);
        var rules = new TreeView(read, StreamLayout.NameOf(StreamTree.Rules));
        IEnumerable<string> users = auth.Users.Select(user => $"{user}").Append($"{auth.Status}")
            .Concat(auth.Roles.Select(role => $"{role.Key} {role.Value.Stored}")).Order();
        IEnumerable<string> leases = LeaseReader.All(read).Select(
            lease => $"{lease} with {LeaseReader.Keys(read, lease.Id).Count(key => !IsListed(key))} keys");
        return
        [
            .. Has(SalvageLossKind.Users) ? [] : users,
            .. Has(SalvageLossKind.Leases) ? [] : leases,
            Has(SalvageLossKind.Other) ? "" : string.Join(' ', AlarmSet.Read(read).All),
            Has(SalvageLossKind.Other) ? "" : $"{RuleRecords.Read(rules, new StreamKey([])).Count} rules",
            Has(SalvageLossKind.History) ? "" : $"history {KeyspaceHash.Compute(read, 0, default)}",
        ];
    }

    // Listed streams are read too, which must not fail.
    private IEnumerable<string> Streams(ByteString journal)
    {
        bool hasMoved = IsListed(SalvageLossKind.Positions, journal, ByteString.Empty);
        bool hasCheckpoints = !IsListed(new ProjectionKeys("q", 1).Checkpoint);
        List<(ByteString Stream, string Text)> lines = [];
        AddEvents(Kind.AllEvents, ByteString.Empty);
        AddEvents(Kind.EventsWithTag, Workload.Text("tag"));
        foreach (StreamState stream in Pages(new() { Of = Kind.Streams }).SelectMany(page => page.Streams))
        {
            lines.Add((stream.Name, $"{stream.DeletedThrough}-{stream.Highest} at {(hasMoved ? 0 : stream.Position)}"));
            AddEvents(Kind.EventsOfStream, stream.Name);
            lines.AddRange(
                from page in Pages(new() { Of = Kind.Snapshots, Name = stream.Name, WithData = true, MaxTimestamp = 9 })
                from snapshot in page.Snapshots
                let chunks = Pages(new() { Of = Kind.Chunks, Upload = snapshot.Upload }).SelectMany(part => part.Data)
                select (stream.Name, $"{snapshot.Id} {Hash([.. chunks, .. snapshot.Tail])}"));
        }

        IEnumerable<string> repairs =
            from repair in Pages(new() { Of = Kind.Repairs }).SelectMany(page => page.Repairs).ToList()
            where !IsListed(SalvageLossKind.Repairs, journal, ByteString.Empty)
            select $"{journal.ToStringUtf8()} repair {repair.Number} {repair.Reason} {repair.Sequence}";
        return lines.Where(line => !IsListed(SalvageLossKind.Streams, journal, line.Stream))
            .Select(line => $"{journal.ToStringUtf8()}/{line.Stream.ToStringUtf8()} {line.Text}")
            .Concat(repairs);

        void AddEvents(Kind kind, ByteString name)
        {
            ByteString stream = ByteString.Empty;
            var query = new StreamQuery { Of = kind, Name = name, IncludesHeld = hasCheckpoints };
            ReadOnlySpan<byte> rest = [.. Pages(query).SelectMany(page => page.Data)];
            while (!rest.IsEmpty)
            {
                ulong position = Varint.Read(ref rest);
                stream = EventCodec.ReadBytes(ref rest) is { IsEmpty: false } next ? ByteString.CopyFrom(next) : stream;
                lines.Add((stream, $"{kind} {Hash(new EventCodec(ref rest).Encoded)} at {(hasMoved ? 0 : position)}"));
            }
        }

        IEnumerable<StreamPage> Pages(StreamQuery query)
        {
            (query.Journal, query.After, query.Through, query.Limit) = (journal, -1, long.MaxValue, long.MaxValue);
            for (StreamPage? page = null; page is not { IsLast: true }; query = query.Continue(page))
            {
                yield return page = StreamPageReader.Read(read, query);
            }
        }
    }
}
