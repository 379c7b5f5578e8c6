using System.Security.Cryptography;
using Google.Protobuf;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>The directory of a killed member that has run a <see cref="Workload"/>, and the state it had.</summary>
internal sealed class SalvageFixture : IDisposable
{
    public const int PageBytes = 4096;

    private readonly TemporaryFolder _folder = new();
    private readonly Store _original;

    /// <param name="seed">With an even one, the database has been restored before.</param>
    /// <param name="keepsLog">Whether the log begins at entry 1, and not after the checkpoint.</param>
    /// <param name="checkpointsAgain">Whether a second checkpoint has the whole log.</param>
    public SalvageFixture(int seed = 1, bool keepsLog = false, bool checkpointsAgain = false)
    {
        Disk.CreateDirectory(Source);
        IdentityFile.Write(Disk, Source, Identity);
        _original = Store.Open(Path.Combine(_folder.FullPath, "original"), new() { StoreId = Identity.BirthId });
        var keyspace = new KeyspaceStateMachine(_original);
        using SegmentedLog log = OpenLog(Identity);
        var self = new NodeIdentity("n1", "127.0.0.1:4053", [], Identity.BirthId, 0, 0);
        byte[] members = ClusterConfiguration.Initial(7, [self]).WithVersion(ClusterVersion.Newest).ToPayload();
        log.Append(new(1, 0, 1), [new(1, 1, (byte)EntryKind.Configuration, members)]);
        using (ApplyBatch first = keyspace.BeginApply())
        {
            first.ApplyConfiguration(1, members);
            if (seed % 2 == 0)
            {
                first.RaiseRevision(1_800_000_000_000_000, compacts: true);
                first.BeginCluster(7);
            }

            first.Commit();
        }

        var workload = new Workload(seed, _original, command =>
        {
            byte[] entry = new CommandBatch { Commands = { command } }.ToByteArray();
            log.Append(new(1, 0, log.LastIndex), [new(log.LastIndex + 1, 1, (byte)EntryKind.Command, entry)]);
            using ApplyBatch batch = keyspace.BeginApply();
            CommandResult result = batch.Apply(log.LastIndex, entry)[0];
            batch.Commit();
            return result;
        });
        workload.BeforeCheckpoint();

        // Into both meta pages, as a node does before it truncates its log.
        _original.Checkpoint();
        _original.MakeRoom();
        File.Copy(_original.Path, StorePath);
        log.RollSegment();
        log.TruncatePrefix(keepsLog ? 1 : log.LastIndex + 1);
        workload.AfterCheckpoint();
        log.Close();
        if (checkpointsAgain)
        {
            _original.Checkpoint();
            File.Copy(_original.Path, StorePath, overwrite: true);
        }
    }

    public SystemDisk Disk { get; } = new();

    public StoredIdentity Identity { get; } = new("n1", new Guid("00112233-4455-6677-8899-aabbccddeeff"), 7, 1);

    public string Source => Path.Combine(_folder.FullPath, "damaged");

    public string Target => Path.Combine(_folder.FullPath, "new");

    public string StorePath => NodeFiles.StorePath(Source);

    public string[] Segments => [.. Directory.GetFiles(NodeFiles.LogPath(Source), "*.log").Order()];

    /// <summary>Inverts bytes of a file. A second call undoes that.</summary>
    public static void Damage(string path, long offset, int count = PageBytes, byte mask = 0xff)
    {
        using var file = File.OpenHandle(path, access: FileAccess.ReadWrite);
        byte[] bytes = new byte[count];
        RandomAccess.Read(file, bytes, offset);
        RandomAccess.Write(file, Array.ConvertAll(bytes, part => (byte)(part ^ mask)), offset);
    }

    public SegmentedLog OpenLog(StoredIdentity identity) => SegmentedLog.Open(
        Disk, NodeFiles.LogPath(Source),
        new() { OwnerId = StoredIdentity.LogOwnerOf(identity.BirthId), SegmentBytes = 128 << 10 });

    /// <summary>Salvages it, and asserts all that must hold after any damage.</summary>
    /// <param name="hasLastWrite">Whether the last entry of the workload is intact.</param>
    public SalvagedMember Salvage(bool hasLastWrite = true)
    {
        string[] before = Fingerprints();
        SalvagedMember result = DataDirectoryRecovery.Salvage(
            Source, Target, new() { RaftAddress = "127.0.0.1:4053", KeepRevision = true }, allowAuthOff: true);

        Assert.Equal(before, Fingerprints());
        string report = File.ReadAllText(result.ReportPath);
        Assert.All(result.Losses, loss => Assert.Contains(loss.Description, report, StringComparison.Ordinal));
        using (Store store = Store.Open(NodeFiles.StorePath(Target), new()))
        {
            Assert.Equal(VisibleState.Of(_original, result.Losses), VisibleState.Of(store, result.Losses));
            var keyspace = new KeyspaceStateMachine(store);
            Assert.NotEqual(keyspace.Auth.IsEnabled, report.Contains("is OFF", StringComparison.Ordinal));
            using (ReadTransaction read = store.BeginRead())
            {
                Assert.Equal(hasLastWrite, KeyspaceReader.TryGet(read, "last"u8, out _));
            }

            AssertCanBeEmptied(store, keyspace);
        }

        Directory.Delete(Target, recursive: true);
        return result;
    }

    public void Dispose()
    {
        _original.Dispose();
        _folder.Dispose();
    }

    // Deleting everything follows each reference between the trees, and leaves whatever nothing refers to.
    private static void AssertCanBeEmptied(Store store, KeyspaceStateMachine keyspace)
    {
        Assert.Empty(store.Check().Problems);
        Assert.Null(ContentCheck.FindMismatch(store, default));
        store.Backup(Stream.Null);
        using ReadTransaction before = store.BeginRead();
        LeaseReader.All(before).ToList().ForEach(lease => Apply(new() { LeaseRevoke = new() { Id = lease.Id } }));
        using (ReadTransaction read = store.BeginRead())
        {
            Assert.True(new TreeView(read, KeyspaceLayout.LeaseKeysTree).IsEmpty);
        }

        Apply(new() { DeleteRange = new() { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) } });
        Apply(new() { Put = new() { Key = Workload.Text("k") } });
        Apply(new() { Compact = new() { Revision = keyspace.Revision } });
        Apply(new() { Commit = new() { RuleChange = new() { Expected = Workload.Rule } } });
        foreach (ByteString journal in StreamTotals.JournalNames(before))
        {
            StreamQuery all =
                new() { Of = StreamQuery.Types.Kind.Streams, Journal = journal, Through = long.MaxValue, Limit = 99 };
            foreach (StreamState stream in StreamPageReader.Read(before, all).Streams)
            {
                long next = stream.Highest + 1;
                StreamCommand command = new() { Journal = journal, Stream = stream.Name, Purge = true };
                StreamCommand append = new(command) { Append = new() { First = next, Last = next } };
                append.Data = Workload.Event(next, []);
                Assert.Equal(next, Apply(new() { Stream = append }).Stream.Highest);
                Apply(new() { Stream = command });
            }
        }

        Apply(new() { Stream = new() { Upload = 2, Abandon = 2 } });
        Apply(new() { Stream = new() { Sweep = true } });
        Apply(new() { SessionExpire = new() { UnusedSince = ulong.MaxValue } });
        using ReadTransaction after = store.BeginRead();
        Assert.Equal(default, StreamTotals.Of(after));
        Assert.Equal((1, 1), HistorySize.Count(after));
        Assert.Empty(after.ListTrees().Where(name => !new TreeView(after, name).IsEmpty)
            .Select(System.Text.Encoding.UTF8.GetString)
            .Except(["alarms", "auth", "history", "latest", "stream-journals", "stream-repairs", "system"]));
        Assert.Null(ContentCheck.FindMismatch(store, default));

        CommandResult Apply(Command command)
        {
            using ApplyBatch batch = keyspace.BeginApply();
            byte[] entry = new CommandBatch { Commands = { command } }.ToByteArray();
            CommandResult result = batch.Apply(keyspace.AppliedIndex + 1, entry)[0];
            batch.Commit();
            return result;
        }
    }

    private string[] Fingerprints() =>
    [
        .. Directory.GetFiles(Source, "*", SearchOption.AllDirectories).Order()
            .Select(path => path + Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path)))),
    ];
}
