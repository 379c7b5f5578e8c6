using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Simulation;

/// <summary>A data directory in memory: identity, hard state and a log that is never compacted.</summary>
internal sealed class Volume(Guid birthId)
{
    public NodeIdentity Identity { get; set; } = new("", "", [], birthId, 0, 0);

    public bool IsRemoved { get; set; }

    public HardState HardState { get; set; }

    public List<Entry> Log { get; private init; } = [];

    /// <summary>The writes that it knows to be committed.</summary>
    public IEnumerable<Entry> Writes =>
        Log.Take((int)HardState.Commit.Value).Where(entry => entry.Kind == EntryKind.Command);

    /// <summary>The only member of a new cluster with the content of a backup, as a restore makes it.</summary>
    public static Volume Restore(Volume backup, Guid birthId, ulong clusterId)
    {
        Entry[] writes = [.. backup.Writes];
        var term = new Term(1);
        var last = new LogIndex((ulong)writes.Length + 1);
        var identity = new NodeIdentity("restored", "restored:4053", [], birthId, clusterId, 1);
        Lineage lineage = backup.Configurations()[^1].Configuration.Lineage.Restored(last.Value, last.Value);
        byte[] configuration = ClusterConfiguration.Initial(clusterId, [identity]).WithLineage(lineage).ToPayload();
        return new Volume(birthId)
        {
            Identity = identity,
            HardState = new HardState(term, MemberId.None, last),
            Log =
            [
                new Entry(new LogIndex(1), term, EntryKind.Configuration, configuration),
                .. writes.Select((write, i) => new Entry(new LogIndex((ulong)i + 2), term, write.Kind, write.Payload)),
            ],
        };
    }

    public Volume Clone() =>
        new(birthId) { Identity = Identity, IsRemoved = IsRemoved, HardState = HardState, Log = [.. Log] };

    public void Append(AppendEffect append)
    {
        if (append.Entries is [var first, ..])
        {
            int kept = (int)first.Index.Value - 1;
            Log.RemoveRange(kept, Log.Count - kept);
            Log.AddRange(append.Entries);
        }

        HardState = append.HardState ?? HardState;
    }

    /// <summary>What a start at an address finds. A removed directory is quarantined first.</summary>
    public ReplicaRestore Open(string address, Func<Guid> newBirthId)
    {
        if (IsRemoved)
        {
            Identity = new("", "", [], newBirthId(), 0, 0) { Replaces = (Identity.ClusterId, Identity.MemberId) };
            IsRemoved = false;
            HardState = default;
            Log.Clear();
        }

        (LogIndex Index, ClusterConfiguration Configuration)[] configurations = Configurations();

        // The store has applied what is committed, so earlier configurations cannot come back into force.
        int applied = Math.Max(0, Array.FindLastIndex(configurations, c => c.Index <= HardState.Commit));
        return new ReplicaRestore(
            Identity with { Name = address, RaftAddress = address },
            configurations.LastOrDefault().Configuration,
            configurations.LastOrDefault().Index,
            HardState,
            new LogIndex(1),
            new LogIndex((ulong)Log.Count),
            [.. Log.GroupBy(entry => entry.Term).Select(entries => (entries.First().Index, entries.Key))],
            HardState.Commit)
        {
            EarlierConfigurations = [.. configurations.Skip(applied).SkipLast(1)],
        };
    }

    private (LogIndex Index, ClusterConfiguration Configuration)[] Configurations() =>
    [
        .. Log.Where(entry => entry.Kind == EntryKind.Configuration)
            .Select(entry => (entry.Index, ClusterConfiguration.Parse(entry.Payload.Span))),
    ];
}
