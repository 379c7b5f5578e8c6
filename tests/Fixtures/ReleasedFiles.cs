using System.Text;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Fixtures;

/// <summary>The files that release 0.1.0 wrote by <c>0.1.0/make.sh</c>, and what they must hold.</summary>
internal static class ReleasedFiles
{
    /// <summary>The revision of the snapshot, the store file, the backup and the dump.</summary>
    public const long CheckpointRevision = 36;

    /// <summary>The revision of the data directory once its log is replayed.</summary>
    public const long LastRevision = 40;

    /// <summary>The settings that the data directory was written with.</summary>
    public const string Settings = """
        harmony {
          name = n1
          cluster.members = [{ name = n1, raft-address = "127.0.0.1:24053" }]
          limits.max-request-bytes = 32KiB
          log.segment-bytes = 128KiB
        }
        """;

    /// <summary>Checks keys, history, the lease and the state hash of a store at one of the two revisions.</summary>
    public static void AssertWhole(Store store, long revision)
    {
        using ReadTransaction read = store.BeginRead();
        Assert.Equal(Expected(revision), Keys(read, revision));
        Assert.Equal(Expected(20), Keys(read, 20));
        Assert.Throws<CompactedRevisionException>(() => Keys(read, 19));
        long lease = Assert.Single(LeaseReader.All(read), found => found.Record.TimeToLive == 1_000_000).Id;
        Assert.Equal("leased", Encoding.UTF8.GetString(Assert.Single(LeaseReader.Keys(read, lease)).Span));
        Assert.Equal(KeyspaceReader.Hash(read).Value, KeyspaceReader.ComputeHash(read).Value);
        Assert.Empty(store.Check().Problems);
    }

    /// <summary>A key as <c>key=value@modRevision</c>.</summary>
    public static string Describe(KeyValue found) =>
        $"{Encoding.UTF8.GetString(found.Key.Span)}={Encoding.UTF8.GetString(found.Value.Span)}@{found.ModRevision}";

    /// <summary>The keys at a revision other than 39, where the lock is held, in key order.</summary>
    public static string[] Expected(long revision)
    {
        (long Revision, string Key, string? Value)[] changes =
        [
            .. Enumerable.Range(1, 30).Select(i => (i + 1L, $"key/{i:D2}", (string?)$"value {i:D2}")),
            (32, "key/01", "changed"), (33, "key/02", null), (34, "large", new string('x', 10_000)),
            (35, "leased", "attached"), (36, "txn/a", "1"), (36, "txn/b", "2"),
            (37, "key/03", "after the checkpoint"), (38, "key/04", null),
        ];
        return
        [
            .. changes.Where(change => change.Revision <= revision)
                .GroupBy(change => change.Key, (_, versions) => versions.Last())
                .Where(last => last.Value is not null)
                .OrderBy(last => last.Key, StringComparer.Ordinal)
                .Select(last => $"{last.Key}={last.Value}@{last.Revision}"),
        ];
    }

    private static string[] Keys(ReadTransaction read, long revision)
    {
        var all = new RangeRequest(RangeEnd.FirstKey, RangeEnd.ToLastKey) { Revision = revision };
        return [.. KeyspaceReader.Range(read, all, default).KeyValues.Select(Describe)];
    }
}
