using System.Text;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>The steps of <see cref="DataDirectoryRecovery.Salvage"/>. DESIGN.md has the reasoning.</summary>
internal sealed class DirectorySalvage(
    SalvageFiles files, string directory, NewClusterOptions options, CancellationToken token) : IDisposable
{
    /// <summary>The file in the new directory that lists the losses.</summary>
    public const string ReportName = "salvage-report.txt";

    private const long MaxUnwrittenBytes = 48 << 20;

    // More than the lost entries can have spent.
    private const long UnknownRevisions = 1_000_000_000;

    private readonly SystemDisk _disk = new();
    private readonly Guid _birthId = Guid.NewGuid();
    private Doubts _doubts = new();
    private DraftStore? _draft;
    private double _done;

    private DraftStore Draft => _draft!;

    /// <summary>Fills the directory, which a <see cref="RestoreTarget"/> holds, but for its identity.</summary>
    public (StoredIdentity Identity, SalvagedMember Member) Run(bool allowAuthOff)
    {
        ulong? mark = BuildBestState();
        SurvivingMember before = files.Describe(Draft.System.Get(KeyspaceLayout.ConfigurationKey));
        NewClusterOptions member = NewClusterChecks.Check(options with
        {
            Name = options.Name ?? (before.Name is "" ? throw Lost("name", "--name") : before.Name),
            RaftAddress = options.RaftAddress ?? before.RaftAddress ?? throw Lost("address", "--raft-address"),
            ClientUrls = options.ClientUrls ?? before.ClientUrls,
        });
        new SalvageReplay(Draft, _doubts, files.Log).Run(mark, done => Report(0.6 + (0.3 * done)));
        bool isAuthOn = SettleAuth(allowAuthOff);
        Draft.WriteState(Draft.State!.Value with { Hash = Draft.ComputeHash() });
        Draft.Commit();

        // No client may see a revision twice, or resume a watch across a loss.
        _doubts.LacksHistory |= _doubts.Keys.Any || _doubts.SureRevision is not null;
        long bump = _doubts.SureRevision is not null ? UnknownRevisions : _doubts.LacksHistory ? 1 : 0;
        if (bump > 0)
        {
            member = member with { BumpRevision = Math.Max(member.BumpRevision, bump), MarkCompacted = true };
        }

        var cluster = NewCluster.OfOne(member, _birthId);
        StoredIdentity identity = cluster.Identity;
        using (SegmentedLog log = NewCluster.OpenLog(_disk, directory, _birthId))
        {
            cluster.Found(Draft.Store, log, new KeyspaceStateMachine(Draft.Store).ClusterVersion);
        }

        SnapshotContent content = SnapshotFile.Describe(Draft.Store, Draft.Store.Statistics.FileBytes);
        var result = new SalvagedMember(
            new(identity.ClusterId, identity.MemberId, member.Name!, member.RaftAddress!, content, before),
            mark == 0 ? [.. files.Log.Paths] : [files.Store!.Path, .. files.Log.Paths],
            [.. _doubts.List(isAuthOn)],
            Path.Combine(directory, ReportName));
        WriteReport(result);
        Report(1);
        return (identity, result);

        static ArgumentException Lost(string what, string option) =>
            new($"The files no longer have this member's {what}. Give it with {option}.");
    }

    /// <inheritdoc/>
    public void Dispose() => _draft?.Dispose();

    // Returns the last entry that the state has; null if that is unknown.
    private ulong? BuildBestState()
    {
        LogRemains log = files.Log;
        if (files.Store is not { } store
            || (store.Mark > 0 ? log.Has(0, store.Mark) : log.HasEnd && log.Has(0, Math.Max(1, log.LastIndex))))
        {
            Begin();
            Draft.WriteState(KeyspaceState.Initial);
            if (log.FirstIndex > 1)
            {
                Draft.Auth.Holes.Add(RangeSet.All);
                new KeyspaceSalvage(Draft, _doubts).RepairAuth();
            }

            return 0;
        }

        MetaPage? newest = store.States.FirstOrDefault();
        if (!TryBuild(newest) && store.States is [_, { Mark: > 0 } older] && log.Has(older.Mark, store.Mark))
        {
            if (TryBuild(older))
            {
                return older.Mark;
            }

            TryBuild(newest);
        }

        return newest?.Mark;
    }

    // Returns whether the state has all current data.
    private bool TryBuild(MetaPage? state)
    {
        Begin();
        var source = new StoreRemains(files.Store!.Source, state, token) { Progress = done => Report(done / 2) };
        new KeyspaceSalvage(Draft, _doubts).Run(new TreeCopy(source, Draft).Run());
        return !_doubts.Any && !Draft.Sessions.Holes.Any;
    }

    private void Begin()
    {
        _draft?.Dispose();
        _disk.Delete(NodeFiles.StorePath(directory));
        var settings = new StoreOptions
        {
            Disk = _disk,
            StoreId = _birthId,
            PageSizeBytes = files.Store?.Source.PageSizeBytes ?? StoreLimits.PageBytesMinimum,
            MaximumUnwrittenBytes = MaxUnwrittenBytes,
            MaxDirtyBytes = MaxUnwrittenBytes,
            MaxKeyBytes = StoreLimits.MaxKeyBytes,
        };
        _draft = new DraftStore(Store.Open(NodeFiles.StorePath(directory), settings), token);
        _doubts = new Doubts();
    }

    // Returns whether authentication is on.
    private bool SettleAuth(bool allowAuthOff)
    {
        AuthState auth = new KeyspaceStateMachine(Draft.Store).Auth;
        if (!auth.IsEnabled || auth.Users.GetValueOrDefault(AuthLayout.Root)?.Roles.Contains(AuthLayout.Root) == true)
        {
            return auth.IsEnabled;
        }

        if (!allowAuthOff)
        {
            throw new ArgumentException("Authentication may have been on, but there is no user root any more. To "
                + "salvage the data with authentication off, add --allow-auth-off (allowAuthOff).");
        }

        new KeyspaceSalvage(Draft, _doubts).DisableAuth(auth);
        _doubts.Users = true;
        return false;
    }

    private void WriteReport(SalvagedMember result)
    {
        using IDiskFile file = _disk.Open(result.ReportPath, DiskFileMode.CreateNew);
        foreach (string[] lines in result.Lines(int.MaxValue).Chunk(256))
        {
            file.Write(file.LengthBytes, Encoding.UTF8.GetBytes(string.Join('\n', lines) + '\n'));
        }

        file.Flush();
    }

    private void Report(double done) => options.Progress?.Invoke(_done = Math.Max(_done, done));
}
